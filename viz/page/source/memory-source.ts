import type { Frame } from '../../../sim/record/frame.ts';
import { filesInMemory, type FileContents } from '../../data/run-files.ts';
import { RunView } from '../../data/run-view.ts';
import { answerQuery, isFrameStream } from '../../queries.ts';
import { Source } from './source.ts';

/** Creates a source that answers queries in the browser, from the contents of a run's files. */
export async function memorySource(contents: FileContents): Promise<Source> {
  const view = await RunView.open(filesInMemory(contents));
  return new Source({
    runId: view.id,
    get: async (path, params) => {
      const answer = await answerQuery(view, path, params);
      if (!isFrameStream(answer)) return answer;
      const frames: Frame[] = [];
      for await (const frame of answer) frames.push(frame);
      return frames;
    },
  });
}
