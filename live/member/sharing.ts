/** Consent for other members to read a pod, and the log of their reads. */
import { patternHash } from '../../core/consent/consent-hashes.ts';
import { listPatternsInForce } from '../../core/consent/consent-log.ts';
import type { Peer } from '../../core/kernel/peers.ts';
import type { Pattern } from '../../core/schema/consent-documents.ts';
import { unwrapLine } from '../base/gateway-invitation.ts';
import { JsonError } from '../base/json-shape.ts';
import { formatGrant, openShared, readGrant } from '../client/pod-grants.ts';
import { HALF_RECEIPT_LIMIT, PodLog } from '../client/pod-log.ts';
import { versionsWithPrefix, type PodOwner } from '../client/pod-owner.ts';
import { isKeyMissing } from '../client/pod-reader.ts';
import type { OpenPod } from '../client/pod-responses.ts';
import type { RecordedPod } from '../client/pod-records.ts';
import {
  action,
  copyable,
  download,
  element,
  field,
  list,
  loaded,
  note,
  paragraph,
  problem,
  selectDays,
  stack,
  type Child,
  type Show,
} from './elements.ts';
import { DAY_US, FOLDER, type Session } from './session.ts';
import { receive, transfer } from './transfers.ts';
import { describeVersion, formatDate } from './wording.ts';
import { counted } from '../../formats/quantity-text.ts';

const MAX_PURPOSE_BYTES = 128;

function nameMember(owner: PodOwner, peer: Peer | null): string {
  if (peer === null) return 'Anyone';
  return peer === owner.peer ? 'Your agent' : `Member ${owner.ids.idOf(peer).slice(0, 12)}`;
}

export async function showReaders(owner: PodOwner, number: number): Promise<Child> {
  const log = new PodLog(FOLDER, owner);
  const description = await owner.look(number);
  const reads = log.keep(number, description.receipts).toReversed();
  // The receipts stay on the hosts, where other devices can see them, until they threaten to block readers.
  if (description.receipts.length >= HALF_RECEIPT_LIMIT) await log.makeRoom(number);
  const elsewhere = log.countElsewhere(number, description);
  if (reads.length + elsewhere === 0) return paragraph('Nobody else has read it.');
  return stack(
    list(
      reads.map(
        ({ reader, purpose, wallUs }) =>
          `${nameMember(owner, reader)} read it on ${formatDate(wallUs)}, for “${purpose}”`,
      ),
    ),
    elsewhere > 0 && note(`Another of your devices has the record of ${counted(elsewhere, 'earlier read')}.`),
  );
}

/** @param ban the reason why no new consent can be given. Withdrawals remain possible. */
export function showSharing({ owner, client, files }: Session, pod: RecordedPod, ban: string | null): Child {
  const { number } = pod;
  const onChanged = (): void => {
    consents.reload();
    void files.tryRefresh([number]);
  };
  const consents = loaded(async () => {
    const { consentLog } = await owner.say(number, {});
    const patterns = listPatternsInForce(owner.ids, consentLog, owner.nowMs() * 1_000);
    return stack(...patterns.map((pattern) => showConsent(owner, pod, pattern, onChanged)));
  });
  const reader = element('input', { required: true, autocapitalize: 'none', spellcheck: false });
  const purpose = element('input', { required: true });
  const days = selectDays();
  const grant = async (): Promise<void> => {
    const id = unwrapLine(reader.value).toLowerCase();
    if (!/^[0-9a-f]{64}$/.test(id))
      throw new Error('A member ID has 64 letters and digits. The other person finds theirs under Account.');
    if (id === owner.id) throw new Error("That is your own ID. Enter the other person's.");
    if ((await client.read(`/v1/account/readers/${id}`))['isKnown'] !== true)
      throw new Error('No member has this ID. Check it, or try again in a minute if they have just joined.');
    if (Buffer.byteLength(purpose.value) > MAX_PURPOSE_BYTES)
      throw new Error('Shorten the purpose to a few words.');
    if (
      !confirm(
        `Let member ${id.slice(0, 12)} read ${pod.name} for ${counted(Number(days.value), 'day')}? They can keep what they download.`,
      )
    )
      return;
    const { consentLog } = await owner.say(number, {});
    const pattern = owner.consentTo(
      number,
      id,
      purpose.value,
      owner.nowMs() * 1_000 + Number(days.value) * DAY_US,
      consentLog,
    );
    // Hosts would otherwise learn of the consent only at its first use, and could not list it.
    await owner.say(number, { patterns: [pattern] });
    reader.value = purpose.value = '';
    onChanged();
  };
  const withdrawAll = async (): Promise<Child> => {
    await owner.withdraw(number);
    onChanged();
    return note('All consent given so far is withdrawn.');
  };
  const fields = [field('Their member ID', reader), field('Purpose', purpose), field('Valid for', days)];
  return stack(
    ban === null ? action('Give consent', grant, 'primary', ...fields) : note(ban),
    consents,
    action('Stop all sharing', withdrawAll, 'danger'),
  );
}

function showConsent(owner: PodOwner, pod: RecordedPod, pattern: Pattern, reload: () => void): HTMLElement {
  const { proposer, purpose, untilWallUs } = pattern.terms;
  const withdraw = (): Promise<void> =>
    owner.withdraw(pod.number, patternHash(owner.ids, pattern.terms)).then(reload);
  return stack(
    paragraph(
      `${nameMember(owner, proposer)} may read it for “${purpose}” until ${formatDate(untilWallUs)}.`,
      'good',
    ),
    copyable('Send them this sharing code', formatGrant(owner, pod.policy, pattern, pod.name)),
    action('Withdraw consent', withdraw, 'danger'),
  );
}

export function sharedFileForm(reader: PodOwner): HTMLElement {
  const code = element('textarea', { required: true, rows: 3, spellcheck: false });
  const open = async (show: Show): Promise<Child> => {
    const text = unwrapLine(code.value);
    const contents = await openShared(reader, text).catch((error: unknown) => {
      throw error instanceof JsonError
        ? new Error('This sharing code is incomplete. Paste all of it.')
        : error;
    });
    return downloadVersions(readGrant(reader, text).name ?? 'shared-file', contents, show);
  };
  return action(
    'Download shared file',
    open,
    '',
    field('Sharing code', code),
    note('The owner will see that you read the file.'),
  );
}

/** Downloads every version of a pod. It has several if two devices wrote to it at once. */
export async function downloadVersions(name: string, found: OpenPod, show: Show): Promise<Child> {
  const versions = versionsWithPrefix(found, '');
  const saved: Child[] = [];
  for (const [i, version] of versions.entries()) {
    try {
      const contents = await transfer(show, (options) => receive(version, options));
      const saveAs = i === 0 ? name : `version-${i + 1}-${name}`;
      const modifiedMs = version.file?.modifiedMs ?? version.wallUs / 1_000;
      saved.push(
        download(saveAs, contents),
        versions.length > 1 &&
          note(`${saveAs}: ${describeVersion({ sizeBytes: contents.size, modifiedMs })}`),
      );
    } catch (error) {
      if (!isKeyMissing(error)) throw error;
      saved.push(
        problem(
          `The version of ${formatDate(version.wallUs)} cannot be opened, because no available computer has its key. Try again later, or tell your operator.`,
        ),
      );
    }
  }
  return stack(
    found.mayBeStale &&
      problem(
        'This may not be the latest version, because not every computer could confirm it. Try again later.',
      ),
    versions.length !== 1 && paragraph(`This file has ${versions.length} versions.`),
    ...saved,
  );
}
