/**
 * Preloaded into every process of a pilot whose time a test controls. The JSON file PILOT_CLOCK gives the clocks' offset
 * before and after a real instant, so that all processes jump together. `errorsMs` makes single machines' wall clocks wrong.
 */
const { readFileSync } = process.getBuiltinModule('node:fs');
const { ServerResponse } = process.getBuiltinModule('node:http');

const read = () => JSON.parse(readFileSync(process.env.PILOT_CLOCK, 'utf8'));
let clock = read();
setInterval(() => (clock = read()), 250).unref();

const realNow = Date.now;
const offsetMs = () => (realNow() < clock.jumpAtMs ? clock.beforeMs : clock.afterMs);
Date.now = () => realNow() + offsetMs() + (clock.errorsMs[process.env.HOME] ?? 0);
globalThis.Date = new Proxy(Date, {
  construct: (target, args, subclass) =>
    Reflect.construct(target, args.length > 0 ? args : [Date.now()], subclass),
});

const uptimeMs = performance.now.bind(performance);
const firstOffsetMs = offsetMs();
performance.now = () => uptimeMs() + offsetMs() - firstOffsetMs;

// Node writes the Date header from its own copy of the real clock.
const { writeHead } = ServerResponse.prototype;
ServerResponse.prototype.writeHead = function (...args) {
  if (!this.headersSent) this.setHeader('Date', new Date().toUTCString());
  return writeHead.apply(this, args);
};
