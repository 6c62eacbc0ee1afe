import { expect } from 'chai';
import fc from 'fast-check';
import { findWeakPoints, routeLatencies } from '../../../../sim/base/routes.ts';
import { drawFaultSchedule, underSchedule } from '../../../../sim/generators/fault-schedule.ts';
import { loadScenario, loadScenarioText } from '../../../../sim/run/load.ts';
import { writeUnderSchedule } from '../../../../sim/fuzz/shrinking/write-schedule.ts';
import { simulate, Simulation } from '../../../../sim/run/simulate.ts';
import { readTopology } from '../../../../sim/scenario/data/read-topology.ts';
import { formatScenarioYaml } from '../../../../sim/scenario/format-yaml.ts';
import { readRawScenario } from '../../../../sim/scenario/raw-scenario.ts';
import { graphmlOf, graphmlOfTopology } from '../../../../sim/tables/graphml.ts';
import { PartitionedWorld } from '../../../../sim/world/partition.ts';
import { World } from '../../../../sim/world/world.ts';
import { EXAMPLE, exampleFile, load } from './fixture.ts';
import { testSeed } from '../../../support/seeds.ts';

const graph = (keys: string, body: string) =>
  `<?xml version="1.0"?>\n<graphml xmlns="http://graphml.graphdrawing.org/xmlns" xmlns:y="http://www.yworks.com/xml/graphml">${keys}\n<graph edgedefault="directed">\n${body}</graph></graphml>`;
const key = (id: string, owner: string, name: string) =>
  `<key id="${id}" for="${owner}" attr.name="${name}" attr.type="double"/>`;
const linksOf = (text: string, options = {}) => {
  const { sites, links } = readTopology(text, options);
  return links.map(({ between: [a, b], oneWayP95Us }) => `${sites[a].name} ${sites[b].name} ${oneWayP95Us}`);
};

describe('GraphML', () => {
  it('reads labels, groups and port keys in the style of yEd', () => {
    const node = (id: string, label: string) =>
      `<node id="${id}"><data key="g"><y:ShapeNode><y:NodeLabel>${label}<y:LabelModel/>\n</y:NodeLabel></y:ShapeNode></data></node>`;
    const text = graph(
      '<key for="port" id="p" yfiles.type="portgraphics"/><key for="graphml" id="r" yfiles.type="resources"/><key for="node" id="g" yfiles.type="nodegraphics"/>',
      `<node id="n0" yfiles.foldertype="group"><graph id="n0:">${node('n0::n0', 'A')}</graph></node>${node('n1', 'B &amp; C')}
       <edge id="e0" source="n0::n0" target="n1"><data key="e"><y:PolyLineEdge><y:EdgeLabel>2,5 ms</y:EdgeLabel></y:PolyLineEdge></data></edge>`,
    );
    expect(linksOf(text)).to.deep.equal(['A B & C 2500']);
  });

  it('reads repeated edge ids, round trips and a chosen attribute', () => {
    const edge = (to: string, ms: number) =>
      `<edge id="0" source="a" target="${to}"><data key="d">${ms}</data></edge>`;
    const body = `<node id="a"/><node id="b"/><node id="c"/>${edge('b', 4)}${edge('c', 1.234)}`;
    expect(linksOf(graph(key('d', 'edge', 'rtt'), body))).to.deep.equal(['a b 2000', 'a c 617']);
    const weighted = graph(key('d', 'edge', 'weight'), body);
    expect(() => linksOf(weighted)).to.throw(/line 4: .*no latency.*"weight"/);
    expect(linksOf(weighted, { latency: 'weight' })[0]).to.equal('a b 4000');
  });

  it('derives latency from coordinates, and disambiguates equal labels', () => {
    const node = (id: number, longitude: number) =>
      `<node id="${id}"><data key="l">X</data><data key="y">0</data><data key="x">${longitude}</data></node>`;
    const keys = key('l', 'node', 'label') + key('y', 'node', 'Latitude') + key('x', 'node', 'Longitude');
    // A quarter of the equator is 10,007.5 km long.
    expect(linksOf(graph(keys, `${node(0, 0)}${node(1, 90)}<edge source="0" target="1"/>`))).to.deep.equal([
      'X#0 X#1 50038',
    ]);
  });

  it('refuses damaged files', () => {
    const text = exampleFile('network.graphml');
    expect(() => linksOf(text.slice(0, text.lastIndexOf('<edge')))).to.throw('not well-formed XML');
    expect(() => linksOf(text.replace('target="Lisbon"', 'target="Porto"'))).to.throw(
      'line 16: this edge leads to "Porto"',
    );
    expect(() => linksOf(text.replace('>9<', '>-9<'))).to.throw('line 15: the latency');
    expect(() => load({}, { 'network.graphml': text.replace(/<edge source="Madrid".*/, '') })).to.throw(
      'no path connects',
    );
  });

  it('reads back both exports', () => {
    const scenario = load({});
    for (const text of [graphmlOf(scenario), graphmlOfTopology(scenario.topology!)])
      expect(load({}, { 'network.graphml': text })).to.deep.equal(scenario);
  });
});

describe('a topology', () => {
  it('has exactly the weak points that removing each link and site reveals', () => {
    const pairs = [...Array(7).keys()].flatMap((a) => [...Array(a).keys()].map((b) => [b, a] as const));
    const property = fc.property(
      fc.subarray(pairs, { maxLength: 10 }),
      fc.subarray([0, 1, 2, 3, 4, 5, 6], { minLength: 1 }),
      (edges, siteOfRegion) => {
        const sites = [...'0123456'].map((name) => ({ name }));
        const topology = {
          sites,
          siteOfRegion,
          links: edges.map((between) => ({ between, oneWayP95Us: between[0] })),
        };
        const usual = routeLatencies(topology, []);
        const splits = (cut: typeof edges, lost = -1) =>
          routeLatencies(
            topology,
            cut.map(([a, b]) => [`${a}`, `${b}`]),
          ).some((row, i) =>
            row.some(
              (us, j) =>
                us === Infinity &&
                usual[i][j] < Infinity &&
                siteOfRegion[i] !== lost &&
                siteOfRegion[j] !== lost,
            ),
          );
        const found = findWeakPoints(topology);
        expect(found.links.map(({ sites }) => sites.join())).to.deep.equal(
          edges.filter((edge) => splits([edge])).map(String),
        );
        expect(found.sites.map(({ sites }) => Number(sites[0]))).to.deep.equal(
          [...sites.keys()].filter((site) =>
            splits(
              edges.filter((edge) => edge.includes(site)),
              site,
            ),
          ),
        );
      },
    );
    fc.assert(property, { seed: testSeed(1), numRuns: 300 });
  });

  it('reroutes after one cut, is partitioned by a second, and recovers', () => {
    const faults = [
      { at: '1s', for: '3s', cutLink: ['Frankfurt', 'Paris'] },
      { at: '2s', cutLink: 'Amsterdam' },
      { at: '5s', heal: 'all' },
    ];
    const world = new World(load({ faults, network: { fixed: '100%' } }));
    world.start();
    const states = [0.5, 1.5, 2.5, 4.5, 5.5].map((s) => {
      world.run(s * 1e6);
      return world.network.link(1, 0).harms.length > 0 ? 'cut' : world.network.delayUs(0, 1, 0);
    });
    expect(states).to.deep.equal([8500, 13_500, 'cut', 8500, 8500]);
    expect(world.faults.counts.some(({ isOn }) => isOn)).to.equal(false);
  });

  it('violates partitions-respected if messages cross a partition', () => {
    const simulation = new Simulation(load({ duration: '30s', faults: [{ at: '5s', cutLink: 'Lisbon' }] }));
    simulation.world.network.linkToHarm = () => ({ harms: [] });
    while (!simulation.isDone) simulation.advance();
    const { breaches } = simulation.checker.invariants.find(({ name }) => name === 'partitions-respected')!;
    expect(breaches[0].what).to.contain('while no path connected their sites');
  });

  const file = `${EXAMPLE}replay.yaml`;

  it('gives the same digest in a partitioned world', () => {
    const scenario = loadScenario(file);
    const whole = new World(scenario);
    const parted = new PartitionedWorld(scenario, [0, 1, 2]);
    for (const world of [whole, parted]) {
      world.start();
      world.run(scenario.durationUs);
    }
    expect(parted.windows).to.have.length(18).and.deep.equal(whole.windows);
  });

  it('gets random link cuts, which a written scenario reproduces without the files', () => {
    const scenario = loadScenario(file);
    const schedules = [...Array(40).keys()].map((seed) => ({
      seed,
      storm: drawFaultSchedule(scenario, seed),
    }));
    const cutting = schedules.filter(({ storm }) =>
      storm.faults.some(({ kind, atUs }) => kind === 'cutLink' && atUs % 1e6 > 0),
    );
    // A fault with several pairs of sides is written as several faults, which get other random samples.
    const writable = cutting.filter(({ storm }) => storm.faults.every((fault) => !('more' in fault)));
    expect(writable.length).to.be.at.least(2);
    for (const { seed, storm } of writable.slice(0, 2)) {
      const seeded = { ...scenario, seed };
      const text = formatScenarioYaml(writeUnderSchedule(readRawScenario(file)!, seeded, storm), '');
      const [drawn, written] = [
        underSchedule(seeded, storm),
        loadScenarioText(text, 'elsewhere/found.yaml'),
      ].map((one) => simulate(one).world);
      expect(written.digest(), `seed ${seed}`).to.equal(drawn.digest());
    }
  });
});
