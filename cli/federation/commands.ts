import { InvalidArgumentError, Option } from 'commander';
import { readCount } from '../../formats/numbers.ts';
import { accountAction, addAccountCommand } from '../billing/commands.ts';
import { portNumber, positiveNumber, wholeNumber, type CliCommand } from '../terminal/command.ts';
import { addModelCommands } from './models/commands.ts';
import { addPodCommands } from './pods/commands.ts';

export function addFederationCommands(program: CliCommand): void {
  program
    .add('live', 'Start nodes as local processes', 'The nodes run until you press Ctrl-C.')
    .argument('<file>', 'scenario in YAML')
    .option('--port <n>', 'dashboard port (default: 4173, or a free one)', portNumber)
    .option('--provider <name>', 'device that runs the models: cpu, webgpu or cuda', 'cpu')
    .addOption(
      new Option('--federation <dir>', "folder for the nodes' keys and data (default: runs/live-<scenario>)"),
    )
    .option('--threads <n>', 'CPU threads for models on each compute node (default: 1)', positiveNumber)
    .option(
      '--single-user',
      'cache the prompts of anonymous requests; use it only if one person sends them all',
    )
    .option(
      '--model <name=source...>',
      "replace a scenario's model with a folder, an .onnx file or hf:OWNER/NAME",
    )
    .option('--upstreams <file>', 'serve models from the OpenAI-compatible servers listed in this file')
    .option('--allow-origin <origin...>', 'let web pages from this origin call the inference APIs')
    .option('--member-page', 'serve the web page for members on every gateway')
    .option('-y, --yes', 'download models without asking')
    .option('--restart', 'restart a node when its process exits')
    .addOption(
      new Option('--journal-size <MB>', "disk space for each node's journals; 0 disables them")
        .argParser(wholeNumber)
        .default(64),
    )
    .examples('live scenarios/pilot-three-clusters.yaml', 'live scenarios/pods-at-home.yaml --restart')
    .action(async (file: string, options: object) => {
      const { runLive } = await import('./live.ts');
      process.exitCode = await runLive(file, options);
    });

  addAccountCommand(
    program,
    'ask',
    'Send an inference request',
    'The answer is streamed. If you have an account, the receipt is saved with your key.',
  )
    .argument('<text>', 'prompt, or text to embed')
    .requiredOption('--model <name>', 'model to run')
    .option('--region <region...>', "regions that may process the request (default: the gateway's)")
    .addOption(
      new Option(
        '--min-trust <level>',
        'lowest trust level that may process the request (default: community)',
      ).choices(['experimental', 'peer', 'community', 'verified']),
    )
    .option('--max-tokens <n>', 'maximum number of tokens to generate (default: 512)', parseTokens)
    .option('--deadline <duration>', 'time to wait for the answer to begin, e.g. 5min', '30s')
    .option('--json', 'print generated text as JSON, once it is complete')
    .examples('ask "Where is the river?" --model lifeos/sense-maker-v1 --region eu')
    .action(accountAction('ask'));

  addModelCommands(program);
  addPodCommands(program);
}

function parseTokens(text: string): number {
  try {
    return readCount(text, 1, 999_999);
  } catch (error) {
    throw new InvalidArgumentError((error as RangeError).message);
  }
}
