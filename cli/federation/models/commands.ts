import { InvalidArgumentError, Option } from 'commander';
import { federationOption, type CliCommand } from '../../terminal/command.ts';
import type { DiagnoseOptions } from './diagnose.ts';
import type { ModelTarget } from './nodes.ts';

export function addModelCommands(program: CliCommand): void {
  const model = program
    .add('model', 'Publish and deploy models')
    .helpCommand('help [command]', "Show a command's options and examples")
    .examples('model publish ./my-model --name my/model-v1', 'model pull my/model-v1', 'model list');
  const add = (usage: string, summary: string, details?: string): CliCommand =>
    model
      .add(usage, summary, details)
      .addOption(federationOption())
      .gatewayOptions()
      .option(
        '--node <node>',
        "node to contact: a name, a URL, or your own node's folder (default: the first compute node)",
      )
      .addOption(
        new Option(
          '--key <dir>',
          "folder of the signing key (default: the publisher's or operator's key in the federation folder)",
        ).env('WATERSHED_KEY'),
      );
  const run = async (verb: string, where: ModelTarget, ...words: readonly unknown[]): Promise<void> => {
    const { runModelVerb } = await import('./model.ts');
    process.exitCode = await runModelVerb(verb, where, words);
  };

  add(
    'publish',
    'Sign and upload a new version of a model',
    'It becomes the stable version unless you pass --no-promote.',
  )
    .argument('<source>', 'a folder, an .onnx file, or hf:OWNER/NAME[@REVISION]')
    .option('--name <name>', "e.g. lifeos/sense-maker-v1 (default: the repository's name in lower case)")
    .option('--file <variant>', 'the graph to use if there are several, e.g. q4 or onnx/model_q4.onnx')
    .addOption(
      new Option('--pooling <method>', 'how an embedding model combines its token vectors').choices([
        'mean',
        'cls',
        'max',
        'last',
      ]),
    )
    .option('--normalize', "scale an embedding model's vectors to length 1")
    .option('--no-normalize', "leave an embedding model's vectors unscaled")
    .option('--max-length <tokens>', "an embedding model's longest input", parseNumber)
    .option('--test-load', 'load the model before signing even if it is larger than 1 GiB')
    .option('--no-test-load', 'check only the files, e.g. if the graph needs a GPU')
    .option('--version <n>', 'version number (default: the newest plus one)', parseNumber)
    .option('--licence <text>', "licence (default: the model card's, or unknown)")
    .option('--purpose <text>', 'what the model is for', '')
    .option('--memory <MB>', 'memory that the model needs (default: twice its size)', parseNumber)
    .option('--regions <region...>', "regions that may store the model (default: the node's region)")
    .option('--replicate-in <region...>', 'regions that must keep a replica')
    .option('--approved-by <name...>', 'reviewers who approved this version')
    .option('--no-promote', 'upload only, and keep the current stable version')
    .examples(
      'model publish ./my-model --name my/model-v1 --regions eu',
      'model publish hf:sentence-transformers/all-MiniLM-L6-v2',
    )
    .action((file: string, options: ModelTarget) => run('publish', options, file, options));
  model
    .add(
      'diagnose',
      "Test a language model on this machine's GPU or CPU",
      'It verifies the output, and prints the device, the speed and the memory used.',
    )
    .argument('<source>', 'a folder, an .onnx file, or hf:OWNER/NAME[@REVISION]')
    .option('--file <variant>', 'the graph to use if there are several')
    .addOption(
      new Option('--provider <name>', 'where to run it').choices(['cpu', 'webgpu', 'cuda']).default('cpu'),
    )
    .option('--device <index>', 'the CUDA device (default: 0)', parseNumber)
    .option('--threads <n>', 'CPU threads', parseNumber, 1)
    .option(
      '--contexts <tokens>',
      'context lengths to time (default: 64,1000,4000, or less to fit the model)',
      (text: string) => text.split(',').map(parseNumber),
    )
    .option('--json', 'print the result as JSON')
    .examples('model diagnose ./my-model --provider cuda')
    .action(async (source: string, options: DiagnoseOptions) => {
      const { diagnoseModel } = await import('./diagnose.ts');
      process.exitCode = await diagnoseModel(source, options);
    });
  add(
    'list',
    'List models and the nodes that have them',
    "It also shows where each gateway routes a member's request.",
  )
    .option('--json', 'print the list as JSON')
    .examples('model list')
    .action((options: ModelTarget & { json?: true }) => run('list', options, options.json));
  add('versions <name>', "List a model's versions")
    .jsonOption()
    .examples('model versions my/model-v1')
    .action((name: string, where: ModelTarget) => run('versions', where, name));
  add('promote', 'Make a version the stable one', 'One canary node per cluster tries the version first.')
    .argument('<name>', 'model name')
    .argument('<version>', 'version number', parseNumber)
    .examples('model promote my/model-v1 2')
    .action((name: string, version: number, where: ModelTarget) => run('promote', where, name, version));
  add('revoke', 'Stop all nodes from running a version')
    .argument('<name>', 'model name')
    .argument('<version>', 'version number', parseNumber)
    .addOption(
      new Option('--after <seconds>', 'delay before the revocation takes effect')
        .argParser(parseNumber)
        .default(60),
    )
    .yesOption()
    .examples('model revoke my/model-v1 2 --after 300')
    .action((name: string, version: number, options: ModelTarget & { after: number }) =>
      run('revoke', options, name, version, options.after),
    );
  for (const [verb, summary, details] of [
    ['pull', 'Download a model to a node', 'The command waits until the download is complete.'],
    [
      'update',
      'Update a node to the stable version',
      'The command waits until the version has passed its trial.',
    ],
    [
      'remove',
      'Remove a model from a node',
      'The node refuses if it has the last replica in a region that must keep one.',
    ],
    ['check', "Compare a node's version with the stable version"],
  ] as const) {
    const command = add(`${verb} <name>`, summary, details)
      .idempotent()
      .jsonOption()
      .examples(
        `model ${verb} my/model-v1 --node france/compute-1`,
        `model ${verb} my/model-v1 --node /var/lib/watershed`,
      )
      .action((name: string, where: ModelTarget) => run(verb, where, name));
    if (verb === 'remove') command.yesOption();
  }
}

function parseNumber(text: string): number {
  if (!/^\d{1,12}$/.test(text))
    throw new InvalidArgumentError('Expected a whole number of at most 12 digits.');
  return Number(text);
}
