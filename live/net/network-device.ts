import type { Envelope } from '../../core/kernel/envelope.ts';
import { expectBody } from '../../core/kernel/payload.ts';
import { DIAL, DIALLED, type Dial, type Dialled, type Route, ROUTE } from '../../core/schema/kinds.ts';
import type { Device, Respond } from '../devices/device.ts';
import type { LiveIds } from '../base/identity.ts';
import { dial, hrefOf } from './link.ts';
import type { Transport } from './transport.ts';

/** Maximum concurrent dials. Further dials fail immediately. */
const MAX_DIALS = 64;

/** The NETWORK device: it identifies the node at an address (DIAL), and records peers' addresses. */
export class NetworkDevice implements Device {
  private readonly ids: LiveIds;
  private readonly transport: Transport;
  private dials = 0;

  constructor(ids: LiveIds, transport: Transport) {
    this.ids = ids;
    this.transport = transport;
  }

  handle(asked: Envelope, respond: Respond): void {
    if (asked.kind === DIAL) void this.dial(asked.body, respond);
    else this.route(expectBody(asked, ROUTE));
  }

  private async dial({ peer, address }: Dial, respond: Respond): Promise<void> {
    if (this.dials >= MAX_DIALS) {
      respond(DIALLED, { peer: null, isReached: false, detail: 'too many dials at once' } satisfies Dialled);
      return;
    }
    this.dials++;
    const wanted = peer === null ? null : this.ids.idOf(peer);
    const { id, url, detail } = await dial(address, wanted, this.ids, this.transport.identity);
    this.dials--;
    if (id !== null && url !== null) this.transport.route(id, url, true);
    respond(DIALLED, {
      peer: id === null ? null : this.ids.peerOf(id),
      isReached: url !== null,
      // A character takes at most three bytes, so this fits the field.
      detail: detail.slice(0, 160),
    } satisfies Dialled);
  }

  /** Ignores invalid addresses. */
  private route({ peer, address }: Route): void {
    if (hrefOf(address) !== null) this.transport.route(this.ids.idOf(peer), address);
  }
}
