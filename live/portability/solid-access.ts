/**
 * Writes a pod's access rules in Web Access Control (https://solidproject.org/TR/wac) or Access Control Policy
 * (https://solidproject.org/TR/acp). Both grant a WebID access to a container and its contents. Neither can express a
 * consent's expiry, purpose or receipts.
 */
/** The largest time that a Date can represent. */
const MAX_DATE_MS = 8.64e15;

const OWNER_MODES = 'acl:Read, acl:Write, acl:Control';

export type AccessLanguage = 'wac' | 'acp';

/** A reader whom the owner has authorised, by key id, and the consent's expiry. */
export interface ConsentedReader {
  readonly id: string;
  readonly untilWallUs: number;
  /** A restriction that a Solid server cannot enforce, or null. */
  readonly limit: string | null;
}

/** A reader with a WebID, which a Solid server needs because it does not know our keys. */
interface Reader {
  readonly id: string;
  readonly webId: string;
  /** The consent's expiry, which the server does not enforce. */
  readonly until: string;
}

/** A consent that is not transferred to the Solid server, and the reason. */
interface SkippedConsent {
  readonly id: string;
  readonly reason: string;
}

export interface SolidAccess {
  readonly ownerWebId: string;
  readonly readers: readonly Reader[];
  readonly notCarried: readonly SkippedConsent[];
}

/** @param webIds WebIDs by key id. A reader without one gets no access. */
export function accessOf(
  consented: readonly ConsentedReader[],
  ownerWebId: string,
  webIds: ReadonlyMap<string, string>,
  nowMs: number,
): SolidAccess {
  const readers: Reader[] = [];
  const notCarried: SkippedConsent[] = [];
  for (const { id, untilWallUs, limit } of consented) {
    const webId = webIds.get(id);
    const untilMs = Math.floor(untilWallUs / 1_000);
    const until = new Date(Math.min(untilMs, MAX_DATE_MS)).toISOString();
    if (untilMs <= nowMs) notCarried.push({ id, reason: `the consent expired on ${until}` });
    else if (limit !== null) notCarried.push({ id, reason: limit });
    else if (webId === undefined) notCarried.push({ id, reason: 'this key has no known WebID' });
    else readers.push({ id, webId, until });
  }
  return { ownerWebId, readers, notCarried };
}

/** Writes the rules for a container and everything in it. Throws TypeError if a WebID is not a URL. */
export function writeAccess(language: AccessLanguage, container: string, access: SolidAccess): string {
  const agents = [
    { name: 'owner', webId: access.ownerWebId, modes: OWNER_MODES },
    ...access.readers.map(({ webId }, i) => ({ name: `reader-${i + 1}`, webId, modes: 'acl:Read' })),
  ].map((agent) => ({ ...agent, webId: new URL(agent.webId).href }));
  const of = new URL(container).href;
  return language === 'wac' ? writeWac(of, agents) : writeAcp(of, agents);
}

/** Writes temporary rules for an empty container. Only the owner controls access, but anyone may read and delete it. */
export function writeTemporaryAccess(
  language: AccessLanguage,
  container: string,
  ownerWebId: string,
): string {
  const [of, owner] = [container, ownerWebId].map((url) => new URL(url).href);
  if (language === 'wac')
    return `${writeWac(of!, [{ name: 'owner', webId: owner!, modes: OWNER_MODES }])}
<#anybody> a acl:Authorization;
    acl:agentClass <http://xmlns.com/foaf/0.1/Agent>;
    acl:mode acl:Read, acl:Write;
    acl:accessTo <${of}>.
`;
  const policies = [
    policyOf('allow', OWNER_MODES, '<#owner>'),
    policyOf('allow', 'acl:Read, acl:Write', '<#anybody>'),
    policyOf('deny', 'acl:Control', '<#anybody>;\n    acp:noneOf <#owner>'),
  ];
  return writeControl(of!, policies, [{ name: 'owner', webId: owner! }]);
}

interface Agent {
  readonly name: string;
  readonly webId: string;
  readonly modes: string;
}

function writeWac(container: string, agents: readonly Agent[]): string {
  const rules = agents.map(
    ({ name, webId, modes }) => `
<#${name}> a acl:Authorization;
    acl:agent <${webId}>;
    acl:mode ${modes};
    acl:accessTo <${container}>;
    acl:default <${container}>.
`,
  );
  return `@prefix acl: <http://www.w3.org/ns/auth/acl#>.\n${rules.join('')}`;
}

/** ACP inherits permissions from parent containers, so everything else must be denied explicitly. */
function writeAcp(container: string, agents: readonly Agent[]): string {
  const names = agents.map(({ name }) => name);
  const allowed = agents.map(({ name, modes }) => policyOf('allow', modes, `<#${name}>`));
  const denied = [
    policyOf(
      'deny',
      'acl:Read',
      `<#anybody>;\n    acp:noneOf ${names.map((name) => `<#${name}>`).join(', ')}`,
    ),
    policyOf('deny', 'acl:Append, acl:Write, acl:Control', `<#anybody>;\n    acp:noneOf <#${names[0]}>`),
  ];
  return writeControl(container, [...allowed, ...denied], agents);
}

function writeControl(
  container: string,
  policies: readonly string[],
  agents: readonly Omit<Agent, 'modes'>[],
): string {
  const matchers = agents.map(
    ({ name, webId }) => `\n<#${name}> a acp:Matcher;\n    acp:agent <${webId}>.\n`,
  );
  return `@prefix acl: <http://www.w3.org/ns/auth/acl#>.
@prefix acp: <http://www.w3.org/ns/solid/acp#>.

<#access> a acp:AccessControlResource;
    acp:resource <${container}>;
    acp:accessControl <#control>;
    acp:memberAccessControl <#control>.

<#control> a acp:AccessControl;
    acp:apply ${policies.join(', ')}.

<#anybody> a acp:Matcher;
    acp:agent acp:PublicAgent.
${matchers.join('')}`;
}

function policyOf(effect: 'allow' | 'deny', modes: string, whom: string): string {
  return `[\n    a acp:Policy;\n    acp:${effect} ${modes};\n    acp:anyOf ${whom}\n]`;
}
