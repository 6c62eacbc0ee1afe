import { rmSync, writeFileSync } from 'node:fs';
import { eventually, type Host } from './hosts.ts';

/** Runs inside the node's process. While the flag file exists, it resets every connection to and from other nodes. */
const hook = (flag: string, peerPort: number): string => `
const { existsSync } = require('node:fs');
const { Socket } = require('node:net');
const sockets = new Set();
const isCut = () => existsSync(${JSON.stringify(flag)});
const cut = (socket) => socket.destroy(Object.assign(new Error('partitioned'), { code: 'ECONNRESET' }));
const watch = (socket) => {
  sockets.add(socket.on('error', () => {}).once('close', () => sockets.delete(socket)));
  if (isCut()) setImmediate(cut, socket);
  return socket;
};
const { connect } = Socket.prototype;
Socket.prototype.connect = function (...options) {
  return watch(connect.apply(this, options));
};
require('node:diagnostics_channel').subscribe('net.server.socket', ({ socket }) => {
  if (socket.localPort === ${peerPort}) watch(socket);
});
setInterval(() => {
  if (!isCut() || sockets.size === 0) return;
  sockets.forEach(cut);
  console.log('partition: connections reset');
}, 100).unref();
`;

/** Cuts a running node off from all other nodes, without privileges. Its user port stays reachable. */
export class Partition {
  private readonly host: Host;
  private readonly flag: string;

  /** Call this before the host starts. */
  constructor(host: Host) {
    this.host = host;
    this.flag = `${host.folder}.partitioned`;
    const file = `${host.folder}.partition.cjs`;
    writeFileSync(file, hook(this.flag, host.ports.peers));
    host.launcher = ['env', `NODE_OPTIONS=--require ${JSON.stringify(file)}`];
  }

  async start(): Promise<void> {
    const { length } = this.host.log;
    writeFileSync(this.flag, '');
    await eventually('the partition', () => this.host.log.includes('partition: connections reset', length));
  }

  heal(): void {
    rmSync(this.flag);
  }
}
