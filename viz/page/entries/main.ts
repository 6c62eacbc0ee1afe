/** The dashboard of a run or live federation on a server. */
import { showFullPage } from '../app/full-page.ts';
import { serverSource } from '../source/server-source.ts';

void showFullPage(serverSource());
