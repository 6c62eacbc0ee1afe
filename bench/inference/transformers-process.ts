/** A child process that generates text with `@huggingface/transformers`, from local files only. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, parse } from 'node:path';
import { costOf, type Cost } from './rounds.ts';

export interface PeerJob {
  readonly peers: string;
  readonly path: string;
  readonly graph: string;
  readonly provider: string;
  readonly threads: number;
  readonly messages: readonly object[];
  readonly maxTokens: number;
}

export interface PeerResult extends Cost {
  readonly text: string;
  readonly tokens: number;
}

/** The parts of the library that are used here. It is not a dependency, so its own types are not available. */
interface Transformers {
  env: { allowRemoteModels: boolean };
  AutoTokenizer: {
    from_pretrained(
      path: string,
    ): Promise<{ apply_chat_template(messages: unknown, options: object): object }>;
  };
  AutoModelForCausalLM: {
    from_pretrained(path: string, options: object): Promise<{ generate(options: object): Promise<unknown> }>;
  };
  TextStreamer: new (tokenizer: unknown, options: object) => unknown;
}

async function load({
  peers,
  path,
  graph,
  provider,
  threads,
}: PeerJob): Promise<(job: PeerJob) => Promise<PeerResult>> {
  const library = createRequire(join(peers, 'package.json'))('@huggingface/transformers') as Transformers;
  library.env.allowRemoteModels = false;
  const tokenizer = await library.AutoTokenizer.from_pretrained(path);
  const model = await library.AutoModelForCausalLM.from_pretrained(path, {
    subfolder: parse(graph).dir,
    model_file_name: parse(graph).name,
    dtype: 'fp32',
    device: provider,
    session_options: { intraOpNumThreads: threads, interOpNumThreads: 1 },
  });
  const templateFile = join(path, 'chat_template.jinja');
  const template = existsSync(templateFile) ? { chat_template: readFileSync(templateFile, 'utf8') } : {};

  return async ({ messages, maxTokens }) => {
    let text = '';
    let tokens = 0;
    const cost = await costOf(async () => {
      const streamer = new library.TextStreamer(tokenizer, {
        skip_prompt: true,
        callback_function: (piece: string) => (text += piece),
        token_callback_function: () => tokens++,
      });
      const inputs = tokenizer.apply_chat_template(messages, {
        ...template,
        add_generation_prompt: true,
        return_dict: true,
      });
      await model.generate({ ...inputs, max_new_tokens: maxTokens, do_sample: false, streamer });
    });
    return { ...cost, text, tokens };
  };
}

let loaded: ReturnType<typeof load> | undefined;
// A failure is an unhandled rejection, which prints the error and ends the process.
process.on('message', (job: PeerJob) => {
  void (loaded ??= load(job)).then((generate) => generate(job)).then((result) => process.send!(result));
});
