import { expect } from 'chai';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { RunFolder } from '../../../sim/record/files.ts';
import { headerOf } from '../../../sim/record/recorder.ts';
import { eventually } from '../../live/hosts.ts';
import { load, SMALL } from '../../sim/support/scenario-text.ts';
import { startBrowser, type TestBrowser } from '../support/browser.ts';
import { recordRun } from '../support/recorded-run.ts';
import { CO_OP, MAIN, watershed } from '../support/study-folders.ts';

const at = (name: string): string => `[data-test="${name}"]`;

describe('`watershed view` after a rerun into the same folder @browser', function () {
  this.timeout(90_000);
  const folder = mkdtempSync(join(tmpdir(), 'watershed-rerun-'));
  let browser: TestBrowser;
  let server: ChildProcess;
  let page: Page;

  before(async function () {
    browser = await startBrowser(this);
  });
  afterEach(async () => {
    await page.close();
    if (server.kill()) await once(server, 'exit');
  });
  after(async () => {
    await browser?.close();
    rmSync(folder, { recursive: true, force: true });
  });

  /** Opens the command's page, and returns its URL. */
  async function view(...runs: string[]): Promise<string> {
    server = spawn(process.execPath, [MAIN, 'view', ...runs, '--port', '0'], { cwd: folder });
    const [url] = /http\S+/.exec(String(await once(server.stdout!, 'data')))!;
    page = await browser.browser.newPage();
    page.setDefaultTimeout(10_000);
    await page.goto(url);
    await page.waitForSelector('html[data-ready]');
    return url;
  }

  function record(name: string, seed: number): string {
    return recordRun(join(folder, name), { ...load(SMALL), seed }, 20_000_000).digest;
  }

  /** Runs a command on an aggregate scenario with this name. */
  function runCoOp(name: string, command: string, ...options: string[]): void {
    writeFileSync(join(folder, 'co-op.yaml'), CO_OP.replace('scenario: co-op', `scenario: ${name}`));
    const { status, output } = watershed(folder, command, 'co-op.yaml', ...options);
    expect(status, output).to.equal(0);
  }

  const titleNames = (name: string) =>
    eventually('the title', async () => (await page.title()).includes(name), 10_000);

  it('answers the next request from the new run, and reloads an open page', async () => {
    record('one', 1);
    const url = await view('one');
    const digest = record('one', 2);
    expect(await (await fetch(`${url}api/summary`)).json()).to.include({ digest });
    await page.waitForSelector(`${at('digest')}:text("${digest}")`);
  });

  it('keeps all of the old run, with a notice, until the new one is complete', async () => {
    record('slow', 1);
    const url = await view('slow');
    const read = () =>
      Promise.all(
        ['summary', 'frames', 'requests'].map(async (path) => (await fetch(`${url}api/${path}`)).text()),
      );
    const before = await read();
    const scenario = { ...load(SMALL), seed: 2 };
    const unfinished = new RunFolder(join(folder, 'slow'), scenario, headerOf(scenario), false);
    expect(await read()).to.deep.equal(before);
    expect(await page.textContent(at('results-notice'))).to.include('shows the earlier results');
    unfinished.close(JSON.parse(before[0]));
    await page.waitForSelector(`${at('seed')}:text-is("2")`);
    expect(await page.locator(at('results-notice')).count()).to.equal(0);
  });

  it('compares a pair again', async () => {
    record('a', 1);
    record('b', 1);
    await view('a', 'b');
    expect(await page.textContent(at('settings'))).to.include('the same scenario and seed');
    const digest = record('b', 2);
    await page.waitForSelector(`[data-run="b"] ${at('digest')}:text("${digest}")`);
    await page.waitForSelector(`${at('settings')} td:has-text("seed")`);
  });

  it('follows an aggregate run, also to the other fidelity', async () => {
    runCoOp('first', 'run', '--out', 'months');
    await view('months');
    runCoOp('second', 'run', '--out', 'months');
    await titleNames('second');
    const digest = record('months', 1);
    await page.waitForSelector(`${at('digest')}:text("${digest}")`);
  });

  it('follows a study', async () => {
    const sweep = (prices: string) =>
      runCoOp('co-op', 'sweep', '--set', `economy.fixed=${prices}`, '--seeds', '1..2', '--out', 'study');
    sweep('3EUR,4EUR');
    const url = await view('study');
    sweep('3EUR,17EUR');
    const { variants } = JSON.parse(readFileSync(join(folder, 'study', 'study.json'), 'utf8'));
    expect(await (await fetch(`${url}api/results`)).text()).to.include(variants[1].runs[0].digest);
    await page.waitForSelector('main:has-text("17EUR")');
  });
});
