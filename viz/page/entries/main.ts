/** The dashboard of a run or live federation on a server. */
import { showFullPage } from '../app/full-page.ts';
import { followResults } from '../source/follow-results.ts';
import { serverSource } from '../source/server-source.ts';

void showFullPage(followResults().then(() => serverSource()));
