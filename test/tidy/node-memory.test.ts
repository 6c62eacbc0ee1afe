import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { ESLint } from 'eslint';
import { createInvariants } from '../../sim/invariants/all.ts';
import { Guarantee } from '../../sim/invariants/support/invariant.ts';
import { Lineage } from '../../sim/checks/lineage.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const FOLDER = join(ROOT, 'sim/invariants');
const eslint = new ESLint({ cwd: ROOT, ruleFilter: ({ ruleId }) => ruleId === 'guarantees/no-node-memory' });

async function lint(code: string, file = 'new.ts'): Promise<string> {
  const [{ messages }] = await eslint.lintText(code, { filePath: join(FOLDER, file) });
  return messages.map(({ message }) => message).join('\n');
}

const checkWith = (body: string, base = 'Guarantee'): string => `
import { isAlive as isUp, isHonest } from './support/node-conditions.ts';
import * as conditions from './support/node-conditions.ts';
import { decidingNodes } from './governance/decision-logs.ts';
const peek = ({ node }) => node.compute;
export class New extends ${base} { onStep(world, machine) { ${body}; } }`;

describe('the rule that keeps guarantees out of a node’s memory', () => {
  for (const [body, route] of [
    ['machine.node.gateway', 'New ('],
    ["world.machines[0]['node']", 'New ('],
    ['const { pure, config } = machine.node', 'New ('],
    ['const { pure, ...rest } = machine.node', 'New ('],
    ['world.boards.replicas[0].board', 'New ('],
    ['world.settlements.termAt(machine, 0)', 'New ('],
    ['world.machines.map(peek)', 'New → peek'],
    ['isUp(world, machine, 0)', 'New → isAlive'],
    ['conditions.isAlive(world, machine, 0)', 'New → conditions'],
    ['decidingNodes(world)', 'New → decidingNodes → decisionsOf'],
    ['world.operators.isMember(machine)', 'New → isMember'],
  ] as const)
    it(`rejects ${body}`, async () => {
      expect(await lint(checkWith(body))).to.contain(`memory: ${route}`);
    });

  it('accepts disks, the driver’s fields and internal checks', async () => {
    expect(await lint(checkWith('isHonest(machine); machine.disk.records; machine.node.pure'))).to.equal('');
    expect(await lint(checkWith('peek(machine)', 'InternalCheck'))).to.equal('');
  });

  // ESLint's cache does not notice that a helper of an unchanged file has changed.
  it('holds for every guarantee', async () => {
    const sources = readdirSync(FOLDER, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .map((file) => ({ file, code: readFileSync(join(FOLDER, file), 'utf8') }));
    const guarantees = createInvariants(new Lineage(), true).filter(({ tier }) => tier === 'guarantee');
    for (const { constructor } of guarantees) {
      expect(Object.getPrototypeOf(constructor), constructor.name).to.equal(Guarantee);
      const { file, code } = sources.find((one) =>
        one.code.includes(`class ${constructor.name} extends Guarantee`),
      )!;
      expect(await lint(code, file)).to.equal('');
    }
  });
});
