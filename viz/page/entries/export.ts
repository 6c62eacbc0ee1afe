/** The dashboard of a run that is embedded in the HTML file. */
import { showFullPage } from '../app/full-page.ts';
import { readEmbeddedFiles } from '../source/embedded-files.ts';
import { memorySource } from '../source/memory-source.ts';

void showFullPage(readEmbeddedFiles().then(memorySource));
