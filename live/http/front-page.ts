/** Answers a person who opens a node's address in a browser. */
import type { Express } from 'express';
import { baseUrlOf } from './access/base-urls.ts';
import { userPortOf } from './access/user-listener.ts';
import { ANTHROPIC, OPENAI } from './base/apis.ts';

const NOT_A_GATEWAY = "This is a Watershed node. Members and applications use a gateway's user port.\n";

export function routeFrontPage(app: Express, isGateway: boolean): void {
  app.get('/', (request, response) => {
    const userPort = isGateway ? userPortOf(request) : undefined;
    if (userPort === undefined) return void response.type('text').send(NOT_A_GATEWAY);
    if (userPort.config.memberPage === true) return response.redirect('/member/');
    const lines = [
      'This is a Watershed gateway. Its member page is off; the operator can turn it on with users.memberPage.',
      ...[OPENAI, ANTHROPIC].map((api) => `Base URL for ${api.vendor} clients: ${baseUrlOf(request, api)}`),
    ];
    response.type('text').send(`${lines.join('\n')}\n`);
  });
}
