import { loadScenarioText } from '../../../sim/run/load.ts';

interface Choices {
  /** Further keys of the election. */
  readonly election?: string;
  readonly people?: string;
  readonly method?: string;
  readonly seed?: number;
}

/** An aggregate region of 28 and 12 operators, which chooses a method and then elects from three and two candidates. */
export function twoClustersText({
  election = '',
  people = '',
  method = 'transferable',
  seed = 1,
}: Choices): string {
  return `
scenario: seats
fidelity: aggregate
seed: ${seed}
duration: 6mo
include: [regions.yaml]
templates: { door: { types: [gateway, index], trust: verified } }
clusters:
  big: { region: eu/fr, operators: { count: 28 }, nodes: { door: 1 } }
  small: { region: eu/de, operators: { count: 12 }, nodes: { door: 1 } }
governance:
  regions:
    eu:
      people: [${people}]
      proposals:
        - { at: 1mo, name: method, elections: { method: ${method} } }
        - { at: 3mo, name: election, elect: [1, 2, 3, 29, 30], ${election} }
`;
}

export function twoClusters(choices: Choices) {
  return loadScenarioText(twoClustersText(choices), 'seats.yaml');
}
