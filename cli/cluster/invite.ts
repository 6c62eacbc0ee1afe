/** `watershed cluster invite` and `watershed cluster certificate`. */
import { ClusterError } from '../../core/board/shapes.ts';
import { fetchPinnedCertificate, isCertificateError } from '../../live/base/http-client.ts';
import { hasAddress, memberCardsOf } from '../../core/board/supply.ts';
import { LiveIds } from '../../live/base/identity.ts';
import { findNode } from '../../live/base/node-names.ts';
import { inviteTester } from '../../live/conform/conform-access.ts';
import { formatTesterInvitation } from '../../live/conform/tester-invitation.ts';
import { escapeControls, printError } from '../terminal/lines.ts';
import { UsageError } from '../terminal/usage.ts';
import { boardAccessOf, BoardView, type AccessOptions, type Call } from './board-access.ts';
import { operatorKey } from './sign.ts';
import { CallFailed } from '../../live/client/caller.ts';

const CONNECT_MS = 10_000;

/** Prints only the invitation to stdout, so that scripts can capture it. */
export async function invite(
  folder: string | undefined,
  options: AccessOptions & { readonly tester?: string; readonly client?: boolean },
): Promise<number> {
  const call = boardAccessOf({ ...options, ...(folder !== undefined && { folder }) });
  if (options.client === true) return inviteClient(call);
  if (options.tester !== undefined) return inviteToTest(call, options.tester, options);
  const { line } = await call('/invitations', { purpose: 'join' });
  console.log(String(line));
  printError('This invitation lets one node apply within an hour. On that node, run:');
  printError('  watershed node start DIR --region REGION --address HOST --join LINE');
  printError('or, if the node already exists:');
  printError('  watershed node join DIR LINE');
  return 0;
}

async function inviteToTest(call: Call, name: string, options: AccessOptions): Promise<number> {
  const ids = new LiveIds([]);
  const { board } = new BoardView(await call(''), ids, 'the node');
  const node = findNode(
    memberCardsOf(board).map((card) => ({ ...card, id: ids.idOf(card.node) })),
    name,
  );
  if (typeof node === 'string') throw new UsageError(node);
  if (!hasAddress(node))
    throw new UsageError(`${name} has no address, so a tester cannot reach it; set one in its node.yaml`);
  console.log(formatTesterInvitation(inviteTester(node, board.genesis, operatorKey({ board }, options))));
  printError('Anyone with this invitation can test the cluster for an hour. The tester runs:');
  printError('  watershed conform LINE');
  return 0;
}

async function inviteClient(call: Call): Promise<number> {
  const { gateway, gatewayWarning } = await call('');
  if (typeof gateway !== 'string')
    throw new ClusterError('this command needs a running node with a user port');
  console.log(gateway);
  printError('Operators and users give this line as --gateway. It grants no rights.');
  if (typeof gatewayWarning === 'string') printError(`warning: ${escapeControls(gatewayWarning)}`);
  return 0;
}

/** Prints the certificate of each gateway, after checking it against the hash in the gateway's invitation. */
export async function printCertificate({ gateway }: AccessOptions): Promise<number> {
  const unpinned = new UsageError(
    'give --gateway a line that starts with watershed-gateway:, because a certificate cannot be verified without its hash',
  );
  if (gateway === undefined) throw unpinned;
  for (const url of gateway.split(',')) {
    const pem = await fetchPinnedCertificate(new URL(url), AbortSignal.timeout(CONNECT_MS)).catch(
      (error: NodeJS.ErrnoException) => {
        throw new CallFailed(`cannot get the certificate of ${url}: ${error.message || error.code}`, {
          retryable: !isCertificateError(error),
        });
      },
    );
    if (pem === null) throw unpinned;
    console.log(pem.trimEnd());
  }
  return 0;
}
