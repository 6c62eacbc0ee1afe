import { expect } from 'chai';
import fc from 'fast-check';
import { findRecordError } from '../../../core/peering/cluster-record.ts';
import { isSignedBySide } from '../../../core/peering/peering.ts';
import type { Genesis } from '../../../core/schema/admission-documents.ts';
import { admit } from '../../../core/trust/admission.ts';
import { withOperatorTerms } from '../../../core/trust/genesis.ts';
import { ephemeralIdentity, LiveIds, signHash, type Identity } from '../../../live/base/identity.ts';
import { Agenda } from '../../../core/board/agenda.ts';
import { endorse } from '../../../core/board/batches.ts';
import { Board, signCard } from '../../../core/board/board.ts';
import { findUsable, formatInvitation, issue, parseInvitation } from '../../../live/cluster/invitations.ts';
import { relationsOf } from '../../../core/board/relations.ts';
import {
  DAY_US,
  hashOf,
  reportTermsShape,
  type BatchTerms,
  type ReportTerms,
} from '../../../core/board/shapes.ts';
import { nodeNamesOf } from '../../../core/board/supply.ts';
import { liveBoard, signerOf, wallUs } from '../../../live/cluster/live-board.ts';
import { RenewalAgenda } from '../../../core/board/renewal.ts';
import type { Ruling } from '../../../core/rulings/ruling.ts';
import { inEnglish } from '../../support/reasons.ts';
import { findBatchWarnings } from '../../../cli/cluster/batch-warnings.ts';
import { testSeed } from '../../support/seeds.ts';

const CHOICES = { trust: 3, runBy: '' };
const ids = new LiveIds([]);
const peerOf = ({ id }: Identity): number => ids.peerOf(id);

/** A cluster of three operators, two of whom must sign, with one admitted bridge. */
class Town {
  readonly keys = [1, 2, 3].map(ephemeralIdentity) as [Identity, Identity, Identity];
  readonly founding: Genesis;
  authority: Genesis;
  readonly board: Board;
  readonly agenda: Agenda;
  readonly bridge = ephemeralIdentity();

  constructor(cluster = 'france') {
    this.authority = this.founding = {
      cluster,
      region: 'eu',
      operators: this.keys.map(peerOf),
      threshold: 2,
    };
    this.board = this.emptyBoard();
    this.agenda = new Agenda(this.board, this.founding, 365 * DAY_US);
    this.sign(this.apply('front', this.bridge, ['bridge']));
  }

  emptyBoard(): Board {
    return liveBoard(ids, () => this.authority);
  }

  apply(name: string, key = ephemeralIdentity(), roles = ['compute']): BatchTerms {
    const own = { node: peerOf(key), name, roles, region: 'eu', address: `https://${name}:7400` };
    const terms = { genesis: this.board.genesis, ...own, models: [], hasLeft: false, issuedWallUs: wallUs() };
    const card = signCard(terms, signerOf(key, ids));
    this.board.mergeCard(card);
    return this.agenda.draftAdmission(card, CHOICES);
  }

  sign(terms: BatchTerms, keys: Identity[] = this.keys.slice(0, 2)): (string | null)[] {
    return keys.map((key) => inEnglish(this.board.mergeBatch(endorse(terms, signerOf(key, ids)))));
  }

  /** Signs the admissions of the named nodes, as `cluster sign` does. */
  approve(key: Identity, names: readonly string[]): void {
    const chosen = this.agenda
      .list(CHOICES)
      .filter(({ kind, terms }) => kind === 'admission' && names.includes(terms.admissions[0]!.name));
    for (const { terms } of this.agenda.combine(chosen, peerOf(key))) this.sign(terms, [key]);
  }

  get bridges(): string[] {
    return this.board.record!.bridges.map(({ peer }) => this.board.cards.get(peer)!.name);
  }

  get conflicts(): unknown[] {
    return this.agenda.conflicts.map(({ reason }) => inEnglish(reason));
  }

  removeFirstOperator(): void {
    const next = { operators: this.keys.slice(1).map(peerOf), threshold: 2, fromWallUs: wallUs() };
    this.authority = withOperatorTerms(this.founding, [{ ...this.founding, fromWallUs: 0 }, next], []);
  }

  get waiting(): string[] {
    return this.agenda.list(CHOICES).map(({ kind }) => kind);
  }

  tell(other: Town, changes: Partial<ReportTerms> = {}, key = this.bridge): void {
    const relation = relationsOf(this.board)[0];
    const terms = {
      to: other.board.genesis,
      bridge: peerOf(key),
      record: this.board.record!,
      decisions: '',
      offers: relation?.ownOffers ?? [],
      revocations: relation?.ownRevocations ?? [],
      models: [],
      names: [],
      issuedWallUs: wallUs() + ++reported,
      ...changes,
    };
    other.board.mergeReport({
      ...terms,
      signature: signHash(key, hashOf('report', reportTermsShape, terms, ids)),
    });
  }

  offer(other: Town): BatchTerms {
    const [left, right] = [this, other].map(({ board, founding }) => ({
      cluster: founding.cluster,
      genesis: board.genesis,
      exports: ['*'],
    }));
    return this.agenda.draftPeering(
      relationsOf(this.board)[0]!,
      { left: left!, right: right!, maxInFlight: 0, price: null },
      100 * DAY_US,
    );
  }
}
let reported = 0;

describe('a cluster’s board', () => {
  const { now } = Date;
  const pass = (days: number): void => {
    const before = Date.now;
    Date.now = () => before() + days * 86_400_000;
  };
  afterEach(() => (Date.now = now));

  function isAdmitted({ board, authority }: Town, { admissions: [first] }: BatchTerms): boolean {
    const certificate = board.grants.get(first!.subject)?.certificate ?? null;
    return admit(ids, authority, certificate, first!.subject, { monoUs: 0, wallUs: wallUs() }) === null;
  }

  it('collects signatures over days, and counts neither a repetition nor a stranger', () => {
    const town = new Town();
    const terms = town.apply('lyon');
    town.sign(terms, [town.keys[0], town.keys[0], ephemeralIdentity()]);
    expect(isAdmitted(town, terms)).to.equal(false);
    pass(20);
    town.sign(town.agenda.list(CHOICES)[0]!.terms, [town.keys[2]]);
    expect(isAdmitted(town, terms)).to.equal(true);
    expect(findRecordError(ids, town.board.record!)).to.equal(null);
    expect(town.waiting).to.deep.equal([]);
  });

  it('drops an application and its signatures after 30 days', () => {
    const town = new Town();
    const terms = town.apply('lyon');
    town.sign(terms, [town.keys[0]]);
    pass(31);
    town.board.prune();
    expect(town.sign(terms, [town.keys[1]])).to.deep.equal(['it has expired']);
    expect(town.waiting).to.deep.equal([]);
  });

  it('takes no signature from a removed operator, whatever date it gives', () => {
    const town = new Town();
    const early = town.apply('lyon');
    town.sign(early, [town.keys[0]]);
    pass(1);
    town.removeFirstOperator();
    expect(town.sign(early, [town.keys[1]])).to.deep.equal([
      'the operators have changed since it was drafted',
    ]);
    const late = town.agenda.list(CHOICES)[0]!.terms;
    expect(town.sign(late)).to.deep.equal(['no operator in office has signed it', null]);
    expect(isAdmitted(town, late)).to.equal(false);
    expect(town.board.grants.has(peerOf(town.bridge)), 'a fully signed item stays valid').to.equal(true);
    expect(town.waiting).to.deep.equal(['admission', 'renewal']);
  });

  it('asks for a renewal after half the lifetime, and also after expiry', () => {
    const town = new Town();
    const terms = town.apply('lyon');
    town.sign(terms);
    pass(182);
    expect(town.waiting).to.deep.equal([]);
    pass(1);
    expect(town.waiting).to.deep.equal(['renewal']);
    pass(300);
    expect(isAdmitted(town, terms)).to.equal(false);
    town.sign(town.agenda.list(CHOICES)[0]!.terms);
    expect([isAdmitted(town, terms), town.waiting]).to.deep.equal([true, []]);
  });

  it('does not call a batch a renewal if it admits a node, raises a level or lasts too long', () => {
    const town = new Town();
    const renewal = town.agenda.list(CHOICES, true)[0]!.terms;
    const { admissions } = renewal;
    const kinds = [
      {},
      { admissions: [...admissions, ...town.apply('lyon').admissions] },
      { admissions: admissions.map((one) => ({ ...one, trust: 4 })) },
      { untilWallUs: renewal.untilWallUs + DAY_US },
    ].map((changes) => town.agenda.itemOf({ ...renewal, ...changes }, []).kind);
    expect(kinds).to.deep.equal(['renewal', 'other', 'other', 'other']);
  });

  it('lists a partly signed renewal of the only member that has not left', () => {
    const town = new Town();
    const key = ephemeralIdentity();
    town.sign(town.apply('lyon', key));
    town.board.updateCard({ ...town.board.cards.get(peerOf(key))!, hasLeft: true }, signerOf(key, ids));
    pass(200);
    town.sign(town.agenda.list(CHOICES)[0]!.terms, [town.keys[0]]);
    expect(town.agenda.list(CHOICES)[0]!.signers).to.have.length(1);
  });

  it('lists all the bridges that are admitted together, even if the second operator signs them one by one', () => {
    const town = new Town();
    const names = ['a', 'b', 'c'];
    for (const name of names) town.apply(name, ephemeralIdentity(), ['bridge']);
    town.approve(town.keys[0], names);
    expect(town.waiting).to.deep.equal(['admission', 'admission', 'admission']);
    for (const name of names) town.approve(town.keys[1], [name]);
    expect(town.bridges).to.have.members(['front', ...names]);
    expect(town.waiting).to.deep.equal([]);
  });

  it('never drops a bridge or lists an applicant, in whatever order admissions are signed', () => {
    const names = ['a', 'b', 'c'];
    fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.nat(2), fc.subarray(names, { minLength: 1, maxLength: 2 })), {
          minLength: 4,
          maxLength: 8,
        }),
        (steps) => {
          const town = new Town();
          for (const name of names) town.apply(name, ephemeralIdentity(), ['bridge']);
          for (const [operator, chosen] of steps) {
            const before = town.bridges;
            pass(1);
            town.approve(town.keys[operator]!, chosen);
            expect(town.bridges).to.include.members(before);
            expect([...town.board.grants.values()].map(({ name }) => name)).to.include.members(town.bridges);
          }
        },
      ),
      { seed: testSeed(58), numRuns: 40 },
    );
  });

  it('drafts a renewal again if it would drop a bridge that was admitted in the meantime', () => {
    const town = new Town();
    const admission = town.apply('back', ephemeralIdentity(), ['bridge']);
    town.sign(town.apply('lyon'));
    pass(1);
    town.sign(town.agenda.draftRenewal(), [town.keys[0]]);
    town.sign(admission);
    expect(town.conflicts).to.deep.equal(['it would drop back from the list of bridges']);
    town.sign(town.agenda.list(CHOICES, true)[0]!.terms);
    expect([town.bridges, town.conflicts]).to.deep.equal([['front', 'back'], []]);
  });

  it('adds a bridge to a record of any epoch', () => {
    const town = new Town();
    town.sign(town.agenda.draft({ record: { ...town.board.record!, version: { epoch: 9, version: 1 } } }));
    town.sign(town.apply('back', ephemeralIdentity(), ['bridge']));
    expect(town.board.record!.bridges).to.have.length(2);
  });

  it("does not trust another node's claim that a batch is complete", () => {
    const town = new Town();
    const terms = town.apply('lyon');
    const claimed = {
      cards: [],
      partners: [],
      drafts: null,
      batches: [{ ...endorse(terms, signerOf(town.keys[0], ids)), isComplete: true }],
    };
    town.board.merge(claimed);
    expect(isAdmitted(town, terms)).to.equal(false);
    expect(town.emptyBoard().review(claimed).grants.size).to.equal(0);
  });

  it('takes a name only from its node, and keeps equal names apart', () => {
    const town = new Town();
    const twin = ephemeralIdentity();
    town.sign(town.apply('front', twin));
    const card = town.board.cards.get(peerOf(town.bridge))!;
    expect(town.board.mergeCard({ ...card, name: 'other', issuedWallUs: card.issuedWallUs + 1 })).to.equal(
      false,
    );
    expect([...nodeNamesOf(town.board).values()]).to.deep.equal(['front', `front-${twin.id.slice(0, 8)}`]);
  });

  it('converges whichever node gets which signature, and in whatever order they merge', () => {
    const town = new Town();
    const drafts = ['a', 'b', 'c'].map((name) => town.apply(name));
    const signed = drafts.flatMap((terms) => town.keys.map((key) => endorse(terms, signerOf(key, ids))));
    const step = fc.tuple(fc.nat(8), fc.nat(2), fc.nat(2));
    fc.assert(
      fc.property(fc.array(step, { maxLength: 9 }), (steps) => {
        const boards = [0, 1, 2].map(() => town.emptyBoard());
        for (const [which, at, to] of steps) {
          boards[at]!.mergeBatch(signed[which]!);
          boards[to]!.merge(boards[at]!.contents);
        }
        for (const from of boards) for (const to of boards) to.merge(from.contents);
        const given = new Set(steps.map(([which]) => which));
        const complete = [0, 1, 2].filter(
          (i) => [...given].filter((one) => Math.floor(one / 3) === i).length >= 2,
        );
        for (const board of boards)
          expect([board.digest, board.grants.size]).to.deep.equal([boards[0]!.digest, complete.length]);
      }),
      { seed: testSeed(49), numRuns: 30 },
    );
  });

  describe('with rulings on a node that was admitted as community', () => {
    let town: Town;
    let rulings: Ruling[];
    const agenda = (): RenewalAgenda =>
      new RenewalAgenda(
        town.board,
        { genesis: town.founding, archive: null },
        365 * DAY_US,
        new Map([[peerOf(town.bridge), rulings]]),
      );
    const renewedLevel = (): number => agenda().draftRenewal().admissions[0]!.trust;
    function attest(key: Identity, level: number): void {
      const parties = { genesis: town.board.genesis, subject: peerOf(town.bridge), issuer: peerOf(key) };
      const dates = { wallUs: wallUs(), untilWallUs: wallUs() + 100 * DAY_US };
      rulings.push({ ...parties, ...dates, level, ceiling: level, runBy: '', signature: '' });
      pass(1);
    }
    beforeEach(() => ([town, rulings] = [new Town(), []]));

    it('renews a promotion from half its lifetime, and also after it has lapsed', () => {
      attest(town.keys[0], 4);
      expect(agenda().list(CHOICES)).to.deep.equal([]);
      pass(50);
      expect(
        agenda()
          .list(CHOICES)
          .map(({ code }) => code),
      ).to.deep.equal(['renewal']);
      pass(60);
      town.sign(agenda().list(CHOICES)[0]!.terms);
      expect([town.board.members[0]!.grant.trust, agenda().renewalReason]).to.deep.equal([4, null]);
    });

    it('drafts a renewal again after a demotion between its signatures', () => {
      town.sign(agenda().draftRenewal(), [town.keys[0]]);
      attest(town.keys[2], 2);
      const listed = agenda().list(CHOICES, true);
      expect(listed.map(({ signers, terms }) => [signers, terms.admissions[0]!.trust])).to.deep.equal([
        [[], 2],
      ]);
    });

    it('renews the demotion by a removed operator, but not its promotion', () => {
      attest(town.keys[0], 4);
      town.removeFirstOperator();
      expect(renewedLevel()).to.equal(3);
      attest(town.keys[0], 1);
      expect(renewedLevel()).to.equal(1);
    });

    it('drops a promotion that only removed operators have renewed', () => {
      attest(town.keys[0], 4);
      town.sign(agenda().draftRenewal());
      town.removeFirstOperator();
      expect(renewedLevel()).to.equal(4);
      town.authority = { ...town.founding, operators: [peerOf(town.keys[2])], threshold: 1 };
      expect(renewedLevel()).to.equal(3);
    });
  });

  describe('with a partner', () => {
    let france: Town;
    let brazil: Town;
    const exchange = (): boolean[] => {
      france.tell(brazil);
      brazil.tell(france);
      return [france, brazil].map(({ board }) => relationsOf(board)[0]!.isPeered);
    };
    const signWaiting = (town: Town): unknown => town.sign(town.agenda.list(CHOICES)[0]!.terms);
    beforeEach(() => {
      [france, brazil] = [new Town(), new Town('brazil')];
      exchange();
    });

    it('peers once both sides have signed, renews after half the lifetime, and lets either side end it', () => {
      france.sign(france.offer(brazil));
      expect([exchange(), brazil.waiting]).to.deep.equal([[false, false], ['peering']]);
      signWaiting(brazil);
      expect(exchange()).to.deep.equal([true, true]);
      const { peering } = relationsOf(france.board)[0]!;
      for (const { founding } of [france, brazil])
        expect(isSignedBySide(ids, peering!, founding)).to.equal(true);
      pass(51);
      expect(france.waiting).to.deep.equal(['renewal']);
      signWaiting(france);
      expect([exchange(), brazil.waiting]).to.deep.equal([[true, true], ['peering']]);
      signWaiting(brazil);
      pass(60);
      expect(exchange()).to.deep.equal([true, true]);
      brazil.sign(brazil.agenda.draftEnding(relationsOf(brazil.board)[0]!));
      expect([exchange(), france.waiting]).to.deep.equal([[false, false], []]);
      brazil.tell(france, { revocations: [] });
      expect(relationsOf(france.board)[0]!.isPeered, 'a later report cannot undo it').to.equal(false);
    });

    describe('and a batch that waits while the peering changes', () => {
      const end = (town: Town): BatchTerms => town.agenda.draftEnding(relationsOf(town.board)[0]!);
      function agree(maxInFlight: number): void {
        const offer = france.offer(brazil);
        france.sign({ ...offer, peerings: [{ ...offer.peerings[0]!, maxInFlight }] });
        exchange();
        signWaiting(brazil);
      }
      const UNDOES = 'it would undo the end of the peering with brazil';
      const cases: [title: string, draft: () => BatchTerms, change: () => unknown, reason: string][] = [
        [
          'a renewal of an ended peering',
          () => france.agenda.draftRenewal(),
          () => brazil.sign(end(brazil)),
          UNDOES,
        ],
        ['an offer from before the end', () => france.offer(brazil), () => france.sign(end(france)), UNDOES],
        [
          'a renewal of replaced terms',
          () => france.agenda.draftRenewal(),
          () => agree(5),
          'it would restore earlier terms of the peering with brazil',
        ],
        [
          'an ending that misses newer terms',
          () => end(france),
          () => agree(5),
          'it would leave the newer peering with brazil in force',
        ],
      ];
      for (const [title, draft, change, reason] of cases)
        it(`withdraws ${title}`, () => {
          agree(0);
          exchange();
          pass(51);
          france.sign(draft(), [france.keys[0]]);
          expect(france.conflicts).to.deep.equal([]);
          pass(1);
          change();
          exchange();
          expect([france.conflicts, france.waiting]).to.deep.equal([[reason], []]);
        });
    });

    it('repeats a peering and its end for a node that was down until the operators changed', () => {
      const absent = france.emptyBoard().adopt(france.board.contents);
      france.sign(france.offer(brazil));
      exchange();
      signWaiting(brazil);
      exchange();
      france.sign(france.agenda.draftEnding(relationsOf(france.board)[0]!));
      pass(1);
      france.removeFirstOperator();
      expect(france.waiting).to.deep.equal(['renewal']);
      france.sign(france.agenda.list(CHOICES)[0]!.terms, france.keys.slice(1));
      absent.merge(france.board.contents);
      expect(relationsOf(absent)[0]!.revocation).not.to.equal(null);
      expect(france.waiting).to.deep.equal([]);
    });

    it('warns of a record that drops the last bridge', () => {
      france.sign(france.offer(brazil));
      exchange();
      signWaiting(brazil);
      exchange();
      const { board, founding, bridge } = france;
      const agenda = new RenewalAgenda(board, { genesis: founding, archive: null }, DAY_US, new Map());
      expect(findBatchWarnings(agenda, agenda.draftRecord())).to.deep.equal([]);
      board.updateCard({ ...board.cards.get(peerOf(bridge))!, hasLeft: true }, signerOf(bridge, ids));
      expect(findBatchWarnings(agenda, agenda.draftRecord()).join()).to.contain('off from brazil');
    });

    it('ignores an offer with too few signatures', () => {
      france.sign(france.offer(brazil));
      const [offer] = relationsOf(france.board)[0]!.ownOffers;
      france.tell(brazil, { offers: [{ ...offer!, signatures: offer!.signatures.slice(1) }] });
      expect(brazil.waiting).to.deep.equal([]);
    });

    it('refuses a report from a non-bridge, with a changed record, with a bad log, or under a known name', () => {
      const record = { ...france.board.record!, region: 'elsewhere' };
      expect(() => france.tell(brazil, {}, ephemeralIdentity())).to.throw('one of its bridges');
      expect(() => france.tell(brazil, { record })).to.throw('have signed its record');
      expect(() => france.tell(brazil, { decisions: '{}' })).to.throw('decision log is invalid');
      expect(() => new Town('france').tell(brazil)).to.throw('another cluster with that name');
    });
  });

  describe('invitations', () => {
    const invitation = {
      purpose: 'join' as const,
      address: 'https://[2001:db8::1]:7400',
      sponsor: 'a'.repeat(64),
      genesis: 'b'.repeat(64),
      secret: 'c'.repeat(32),
    };
    const line = formatInvitation(invitation);

    it('survive quotes and line breaks, and detect every truncation', () => {
      expect(parseInvitation(` “${line.slice(0, 70)}\r\n ${line.slice(70)}”\n`, 'join')).to.deep.equal(
        invitation,
      );
      for (let i = 0; i < line.length; i++)
        expect(() => parseInvitation(line.slice(0, i), 'join')).to.throw('copy the whole line');
      expect(() => parseInvitation(line, 'peer')).to.throw('node join');
    });

    it('serve one purpose and one node, for an hour', () => {
      const { secret, issued } = issue([], 'join');
      expect(JSON.stringify(issued)).not.to.contain(secret);
      expect(() => findUsable(issued, 'peer', secret, 'x')).to.throw('unknown');
      findUsable(issued, 'join', secret, 'x').usedBy = 'x';
      expect(findUsable(issued, 'join', secret, 'x')).to.equal(issued[0]);
      expect(() => findUsable(issued, 'join', secret, 'y')).to.throw('already used');
      pass(1 / 24);
      expect(() => findUsable(issued, 'join', secret, 'x')).to.throw('more than an hour old');
    });
  });
});
