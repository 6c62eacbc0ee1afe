import { expect } from 'chai';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { whyRun } from '../../../cli/analysis/why.ts';
import { loadScenario } from '../../../sim/run/load.ts';
import { ViewError } from '../../../viz/data/view.ts';
import { explain, type Subject } from '../../../viz/why/why.ts';
import { at } from '../../../viz/why/format.ts';
import { podScenario } from '../../sim/support/pod-scenario.ts';
import { recordRun } from '../support/recorded-run.ts';

const SECOND_US = 1_000_000;

describe('watershed why', function () {
  this.timeout(60_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-why-'));
  const pods = join(folder, 'pods');
  const models = join(folder, 'models');

  before(() => {
    const crash = { kind: 'crash' as const, atUs: 30 * SECOND_US, untilUs: null, nodes: ['france/host-1'] };
    recordRun(
      pods,
      podScenario(
        { people: 8, deletesPpm: 30_000, meanGapUs: 300_000 },
        { durationUs: 80 * SECOND_US, faults: [crash] },
      ),
    );
    recordRun(models, loadScenario('scenarios/bad-model.yaml'));
  });
  after(() => rmSync(folder, { recursive: true }));

  async function why(
    run: string,
    subject: Subject,
    name: string,
    atUs: number | null = null,
  ): Promise<string> {
    const reasons = await explain({ run, subject, name, atUs });
    expect(reasons).to.have.property('lines');
    return (reasons as { lines: string[] }).lines.join('\n');
  }

  async function whyEachPod(atUs: number | null = null): Promise<string[]> {
    const reported: string[] = [];
    for (let i = 1; i <= 8; i++) reported.push(await why(pods, 'pod', `france/pod-${i}`, atUs));
    return reported;
  }

  it('lists a pod’s replicas with their time and source, and why other hosts have none', async () => {
    const reported = (await whyEachPod(29 * SECOND_US)).find((text) => text.includes('It is stored on'))!;
    expect(reported).to.match(/It is stored on hosts france\/host-\d, france\/host-\d and france\/host-\d\./);
    expect(reported).to.match(/france\/host-\d since 0:\d\d\.\d: written by its owner\./);
    expect(reported).to.match(/france\/host-\d since 0:\d\d\.\d: replicated from france\/host-\d\./);
    expect(reported).to.include('version 1 of its policy: in eu/fr');
    expect(reported).to.include('Not france/abroad: in americas/us-east, which the policy does not allow.');
    expect(reported).not.to.include('under-replicated');
  });

  it('gives an under-replicated pod’s replica count and its unavailable hosts', async () => {
    const reported = (await whyEachPod()).filter((text) => text.includes('under-replicated'));
    expect(reported).not.to.deep.equal([]);
    for (const text of reported) {
      expect(text).to.include('It is under-replicated: 2 of 3 replicas are in place.');
      expect(text).to.include('Only 2 allowed hosts are available');
      expect(text).to.match(/Not france\/host-1: unavailable \(down since 0:30\.0: crash france\/host-1\)\./);
    }
  });

  it('gives the time at which a deletion was certified, or the hosts that have not confirmed it', async () => {
    const reported = (await whyEachPod()).filter((text) => /delet(ed|ion)/.test(text));
    expect(reported.some((text) => text.includes('The deletion was certified at 0:2'))).to.equal(true);
    const pending = reported.filter((text) => text.includes('is not certified'));
    expect(pending).not.to.deep.equal([]);
    for (const text of pending) {
      expect(text).to.include('of 4 current and former pod hosts have not confirmed');
      expect(text).to.include(
        'Host france/host-1 was declared dead (down since 0:30.0: crash france/host-1).',
      );
    }
  });

  it('reports a node’s crash, the members that detected it, and its trust level', async () => {
    const reported = await why(pods, 'node', 'france/host-1');
    expect(reported).to.include('It has been down since 0:30.0: crash france/host-1.');
    expect(reported).to.match(
      /Suspected: reported by france\/\S+ at 0:\d\d\.\d, because direct and indirect probes/,
    );
    expect(reported).to.match(/Its cluster has declared it dead: reported by france\/\S+ at 0:\d\d\.\d/);
    expect(reported).to.include('claims trust level verified, and is attested at that level');
    expect(await why(pods, 'node', 'france/host-2')).to.include(
      'It is running, and has been ready since 0:00',
    );
  });

  it('reports where each model version runs, and why one was rolled back', async () => {
    const reported = await why(models, 'model', 'lifeos/memory-retriever-v1', 80 * SECOND_US);
    expect(reported).to.match(/Version 1 runs on france\/compute-1,.* and france\/mirror-2\./);
    expect(reported).to.match(
      /Started version 2 after version 1: this node is the canary among the nodes that run version 1/,
    );
    expect(reported).to.match(
      /Rolled back from version 2 to version 1: canary trial failed on this node: \d of \d+ jobs failed/,
    );
    expect(reported).to.include(
      'Downloaded version 2, from france/mirror-1; sources skipped for sending bad data: 1.',
    );
    const node = await why(models, 'node', 'france/mirror-2');
    expect(node).to.include('france/compute-3 received model data from it that no publisher signed');
  });

  it('reports that a model does not fit into a node’s memory', async () => {
    const unlike = join(folder, 'unlike');
    recordRun(unlike, { ...loadScenario('scenarios/unlike-machines.yaml'), durationUs: 2 * SECOND_US });
    const reported = await why(unlike, 'model', 'town/librarian-v1');
    expect(reported).to.include("version 1 does not fit into the accelerator's memory");
    expect(/Version 1 runs on .*/.exec(reported)![0])
      .to.include('france/compute-1')
      .and.not.include('tiny');
    expect(reported).to.match(/tiny-1:\s+0:00\.0 +Deployment refused/);
  });

  it('warns if facts.jsonl is truncated, and explains the run up to that point', async () => {
    const cut = join(folder, 'cut');
    cpSync(pods, cut, { recursive: true });
    const text = readFileSync(join(pods, 'facts.jsonl'), 'utf8');
    const lines = text.split('\n').slice(0, 60);
    const last = (JSON.parse(lines[59]) as { timeUs: number }).timeUs;
    const warning = /facts\.jsonl is truncated at that time, although the run continued to 1:20\.0/;
    // Truncate in the middle of a line, and at the end of one.
    for (const rest of [`${lines.join('\n')}\n{"ti`, `${lines.join('\n')}\n`]) {
      writeFileSync(join(cut, 'facts.jsonl'), rest);
      const reported = await why(cut, 'pod', 'france/pod-8');
      expect(reported).to.match(warning);
      expect(reported).to.include(`as of ${at(last)} in`);
      expect(await why(cut, 'pod', 'france/pod-8', last)).not.to.match(warning);
    }
    writeFileSync(join(cut, 'facts.jsonl'), '{"ti');
    const error: unknown = await explain({
      run: cut,
      subject: 'node',
      name: 'france/host-1',
      atUs: null,
    }).catch((caught: unknown) => caught);
    expect(error).to.be.instanceOf(ViewError);
    expect(await why(pods, 'pod', 'france/pod-8')).not.to.match(warning);
  });

  it('suggests the closest existing names for an unknown one', async () => {
    expect(await explain({ run: pods, subject: 'pod', name: 'france/pod-9', atUs: null })).to.deep.equal({
      names: [1, 2, 3, 4, 5, 6, 7, 8].map((i) => `france/pod-${i}`),
    });
    const output: string[] = [];
    const { error } = console;
    console.error = (text: string) => output.push(text);
    try {
      expect(await whyRun(pods, 'node', 'france/hots-1', {})).to.equal(64);
      expect(await whyRun(pods, 'pud', 'x', {})).to.equal(64);
      expect(await whyRun(pods, 'model', 'nothing-like-it', {})).to.equal(64);
      expect(await whyRun(pods, 'node', 'france/host-1', { at: '9' })).to.equal(64);
    } finally {
      console.error = error;
    }
    // Long messages are wrapped onto indented lines.
    expect(output.join('\n').replaceAll('\n  ', ' ').split('\n')).to.deep.equal([
      `${pods} has no node france/hots-1; did you mean france/host-1?`,
      'pud: expected pod, model, node, request, agent or proposal; did you mean pod?',
      `${pods} has no model nothing-like-it; it has a, b`,
      '--at 9: expected a time with a unit, e.g. 90s or 5min',
    ]);
  });

  it('fails with a clear error if facts.jsonl is missing', async () => {
    rmSync(join(models, 'facts.jsonl'));
    const asked = explain({ run: models, subject: 'node', name: 'france/mirror-2', atUs: null });
    await asked.then(
      () => expect.fail('expected an error'),
      (error: unknown) => {
        expect(error).to.be.instanceOf(ViewError);
        expect((error as Error).message).to.include('facts.jsonl is missing');
      },
    );
  });
});
