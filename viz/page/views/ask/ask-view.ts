import { counted } from '../../../../formats/quantity-text.ts';
import type { RequestTrace } from '../../../../sim/record/frame.ts';
import type { AskTargets } from '../../../data/ask-targets.ts';
import { formatSpan } from '../../../words/clock.ts';
import type { PageView, ViewContext } from '../../page-view.ts';
import type { Store } from '../../store.ts';
import { ask, findTraceId, readTargets, type Outcome, type Question } from './gateway-client.ts';
import './ask.css';

// The fields have no names and no autocompletion, so that the browser neither submits nor stores their values.
const MAIN = `
  <section class="ask-view" aria-label="Ask">
    <p class="ask-closed" data-test="ask-closed" hidden></p>
    <form autocomplete="off" hidden>
      <label>Prompt <textarea rows="3" required spellcheck="false" data-test="ask-prompt"></textarea></label>
      <div class="ask-fields">
        <label class="ask-model">Model <input data-test="ask-model"><datalist></datalist></label>
        <label>Gateway <select data-test="ask-gateway"></select></label>
        <label>Allowed regions <input data-test="ask-regions"></label>
        <label>Maximum tokens <input type="number" min="1" value="256" required data-test="ask-tokens"></label>
        <label>API key <input type="password" autocomplete="off" pattern="\\s*[!-~]+\\s*" data-test="ask-key"></label>
      </div>
      <p class="ask-help"></p>
      <div class="ask-buttons">
        <button data-test="ask-send">Send</button>
        <button type="button" data-test="ask-stop" hidden>Stop</button>
        <button type="button" data-test="ask-map" hidden>Show the route on the map</button>
      </div>
    </form>
    <p role="status" data-test="ask-status"></p>
    <div class="ask-answer" data-test="ask-answer" dir="auto"></div>
  </section>`;

const PRIVACY = 'The dashboard does not store prompts, answers or keys.';
const NEEDS_KEY =
  'Your login does not allow inference. Enter an API key from “watershed key create”. Its limits apply, and its owner is billed.';
const ANONYMOUS =
  'Without an API key, the request is anonymous and nobody is billed. With one, its limits apply and its owner is billed.';
const NO_GATEWAY =
  'This dashboard has no gateway to send prompts to. Open the dashboard of a node with the gateway role.';
/** A trace is complete a moment after its request has ended. */
const TRACE_TRIES = 40;
const TRACE_PAUSE_MS = 250;

const FIELDS = ['prompt', 'model', 'gateway', 'regions', 'tokens', 'key'];
/** Each dashboard's field values while another view is open. They stay in memory until the page closes. */
const drafts = new WeakMap<Store, readonly (readonly [field: string, value: string])[]>();

/** The Ask view: sends a prompt through a gateway, and shows the streamed answer and its route. */
export const askView: PageView = {
  id: 'ask',
  label: 'Ask',
  isFor: ({ isRunning }) => isRunning,
  mount: (place) => {
    place.main.innerHTML = MAIN;
    void new AskPage(place).start();
  },
};

class AskPage {
  private readonly place: ViewContext;
  private readonly root: HTMLElement;
  private asking = new AbortController();

  constructor(place: ViewContext) {
    this.place = place;
    this.root = place.main.querySelector('section')!;
    place.signal.addEventListener('abort', () => this.asking.abort());
  }

  async start(): Promise<void> {
    const targets = await readTargets();
    if (targets === null || targets.gateways.length === 0)
      return void Object.assign(this.field('closed'), { hidden: false, textContent: NO_GATEWAY });
    const { store } = this.place;
    const { regions } = store.header;
    const form = this.root.querySelector('form')!;
    const { models } = store;
    const list = form.querySelector('datalist')!;
    list.id = `${store.idPrefix}ask-models`;
    list.append(...models.map((name) => new Option(name)));
    this.field('model').setAttribute('list', list.id);
    // The default is a placeholder, because the browser suggests only the models that match the field's value.
    Object.assign(this.field('model'), { placeholder: models[0] ?? '', required: models.length === 0 });
    this.field('gateway').append(...targets.gateways.map(({ name, url }) => new Option(name, url)));
    const continents = [...new Set(regions.map(({ path }) => path.split('/')[0]))];
    // Only the prompts of a local pilot may go anywhere by default.
    this.field('regions').defaultValue = targets.needsKey ? '' : continents.join(', ');
    for (const [name, value] of drafts.get(store) ?? []) this.field(name).value = value;
    this.place.signal.addEventListener('abort', () =>
      drafts.set(
        store,
        FIELDS.map((name) => [name, this.field(name).value]),
      ),
    );
    this.followKey(targets);
    this.field('key').addEventListener('input', () => this.followKey(targets));
    this.field('key').required = targets.needsKey;
    form.querySelector('.ask-help')!.textContent = `${targets.needsKey ? NEEDS_KEY : ANONYMOUS} ${PRIVACY}`;
    form.hidden = false;
    form.addEventListener('submit', (event) => {
      event.preventDefault();
      if (!this.field('send').disabled) void this.send(targets);
    });
    this.field('prompt').addEventListener('keydown', ({ key, ctrlKey, metaKey }) => {
      if (key === 'Enter' && (ctrlKey || metaKey)) form.requestSubmit();
    });
    this.field('stop').addEventListener('click', () => this.asking.abort());
    this.field('map').addEventListener('click', () => store.showView('map'));
  }

  /** An API key has its own regions, which replace the default. */
  private followKey({ needsKey }: AskTargets): void {
    const regions = this.field('regions');
    const hasKey = needsKey || this.field('key').value !== '';
    if (hasKey && regions.value === regions.defaultValue) regions.value = '';
    regions.placeholder = hasKey ? 'those of the key' : 'the gateway’s default';
  }

  private field(name: string): HTMLInputElement {
    return this.root.querySelector(`[data-test="ask-${name}"]`)!;
  }

  private say(text: string, state: 'waiting' | 'answered' | 'failed'): void {
    Object.assign(this.field('status'), { textContent: text, className: `ask-status ${state}` });
  }

  private get question(): Question {
    const regions = this.field('regions')
      .value.toLowerCase()
      .split(/[\s,]+/)
      .filter((one) => one !== '');
    return {
      model: this.field('model').value.trim() || this.field('model').placeholder,
      text: this.field('prompt').value,
      maxTokens: this.field('tokens').valueAsNumber,
      ...(regions.length === 0 ? {} : { regions }),
    };
  }

  private async send(targets: AskTargets): Promise<void> {
    this.asking.abort();
    this.asking = new AbortController();
    const { signal } = this.asking;
    this.field('map').hidden = true;
    this.field('answer').replaceChildren();
    this.place.store.select(null);
    const url = this.field('gateway').value;
    const requestId = await this.stream(url, signal);
    if (requestId === undefined) return;
    const trace = await this.awaitTrace(targets, url, requestId, signal);
    if (trace === null || signal.aborted) return;
    this.place.store.select({ kind: 'request', name: trace.id }, trace);
    this.field('map').hidden = false;
  }

  /** Shows the answer as it arrives. Returns the request's id, if the gateway accepted the request. */
  private async stream(url: string, signal: AbortSignal): Promise<string | undefined> {
    const [send, stop, answer] = ['send', 'stop', 'answer'].map((name) => this.field(name));
    send.disabled = true;
    stop.hidden = false;
    this.say('The gateway is looking for a compute node…', 'waiting');
    const onPiece = (text: string): void => {
      if (!answer.hasChildNodes()) this.say('Receiving the answer…', 'waiting');
      answer.append(text);
    };
    try {
      const key = this.field('key').value.trim();
      const outcome = await ask(url, this.question, key, onPiece, signal);
      const { text, embedding } = outcome.answer ?? {};
      if (outcome.answer !== undefined)
        answer.textContent = text ?? `An embedding of ${embedding?.length} numbers.`;
      this.say(describeOutcome(outcome), outcome.answer === undefined ? 'failed' : 'answered');
      return outcome.requestId;
    } catch (error) {
      this.say(
        signal.aborted ? 'You stopped the request.' : `The request failed: ${(error as Error).message}.`,
        'failed',
      );
      return undefined;
    } finally {
      send.disabled = false;
      stop.hidden = true;
    }
  }

  private async awaitTrace(
    targets: AskTargets,
    url: string,
    requestId: string,
    signal: AbortSignal,
  ): Promise<RequestTrace | null> {
    for (let tries = 0; tries < TRACE_TRIES && !signal.aborted; tries++) {
      await new Promise((resolve) => setTimeout(resolve, TRACE_PAUSE_MS));
      const id = await findTraceId(targets, url, requestId).catch(() => null);
      const trace = id === null ? null : await this.place.store.source.trace(id).catch(() => null);
      if (trace !== null) return trace;
    }
    if (!signal.aborted) this.field('status').append(' Its route did not reach the dashboard.');
    return null;
  }
}

function describeOutcome({
  answer,
  code,
  detail,
  servedBy,
  region,
  tokens,
  timings,
  receipt,
}: Outcome): string {
  if (answer === undefined) return `Refused with ${code}${detail ? `: ${detail}` : ''}.`;
  const time = formatSpan(timings!.totalMs * 1_000);
  const limit = answer.finishReason === 'length' ? ' The token limit cut the answer short.' : '';
  const work =
    answer.text === undefined ? 'computed an embedding' : `generated ${counted(tokens!.generated, 'token')}`;
  const billed =
    receipt === undefined
      ? 'Nobody is billed.'
      : `Account ${receipt.subscriber.slice(0, 8)} is billed for it, unless the free daily allowance covers it.`;
  return `${servedBy} in ${region} ${work} in ${time}.${limit} ${billed}`;
}
