/** The Files tab. Each uploaded file is one pod. */
import { withHome } from '../../core/schema/location-policy.ts';
import { GatewayRefused, type PodDeletionState, type PodOwner } from '../client/pod-owner.ts';
import type { RecordedPod } from '../client/pod-records.ts';
import type { StoredFile } from '../client/pod-responses.ts';
import { MAX_CONTENT_BYTES } from '../devices/contents.ts';
import {
  action,
  card,
  download,
  element,
  field,
  fileAction,
  fold,
  list,
  loaded,
  note,
  paragraph,
  problem,
  row,
  screen,
  select,
  stack,
  type Child,
} from './elements.ts';
import type { Session } from './session.ts';
import { downloadVersions, sharedFileForm, showReaders, showSharing } from './sharing.ts';
import { counted, describeRegion, formatDate } from './wording.ts';

/** The pod size limit in whole megabytes, which leaves room for encryption. */
const MAX_FILE_MB = Math.floor(MAX_CONTENT_BYTES / 1e6);
const MAX_NAME_BYTES = 256;

export function showPods(session: Session): HTMLElement {
  const pods = loaded(() => listPods(session));
  return screen(
    'Your files',
    loaded(() => uploadForm(session, pods.reload)),
    pods,
    fold('Open a file shared with you', () => sharedFileForm(session.owner)),
  );
}

async function listPods(session: Session): Promise<HTMLElement> {
  const { owner, records } = session;
  const known = await owner.pods();
  const deleted = records.heed(known);
  const files = new Map(known.map(({ number, file }) => [number, file]));
  // A pod from another device takes its file's name, unless that name is in use.
  for (const { name, number } of records.pods) {
    const given = files.get(number)?.name?.normalize();
    const isFree =
      given !== undefined && Buffer.byteLength(given) <= MAX_NAME_BYTES && !records.living(given);
    if (name === `pod-${number}` && isFree) records.update(number, { name: given });
  }
  const living = records.pods.filter(({ number, goneWallUs }) => !deleted.has(number) && goneWallUs === 0);
  const showDeleted = (number: number): HTMLElement => {
    const name = records.pods.find((pod) => pod.number === number)?.name ?? `pod-${number}`;
    return fold(name, async (reload) => showCertificate(await remove(session, number), reload));
  };
  return stack(
    living.length === 0 && paragraph('You have no files here.'),
    ...living.toReversed().map((pod) => showPod(session, pod, files.get(pod.number))),
    deleted.size > 0 && card('Deleted files', ...Array.from(deleted, showDeleted)),
  );
}

async function uploadForm(session: Session, onChange: () => void): Promise<HTMLElement> {
  const { region: home } = await session.client.calls.first(10_000);
  const regions = home.split('/').map((_, i, parts) => parts.slice(0, parts.length - i).join('/'));
  const place = select(
    regions.map((one) => [one, `${one === home ? 'Only' : 'Anywhere'} in ${describeRegion(one)}`]),
  );
  const upload = async (file: File): Promise<Child> => {
    checkSize(file);
    const { owner, records } = session;
    const crossBorderAllowed = place.value !== home;
    const policy = {
      allowedRegions: crossBorderAllowed ? [...withHome(home, [place.value])] : [],
      ...{ crossBorderAllowed, requiredRegion: null, encryptionRequired: true },
      retention: { maxDays: null, legalHold: false },
    };
    const { pod } = records.begin(readName(session, file.name), (number) =>
      owner.signPolicy(number, 1, home, policy),
    );
    try {
      await owner.setPolicy(pod.policy).catch((error: unknown) => {
        if (error instanceof GatewayRefused && error.definite) records.forget(pod.number);
        throw error;
      });
      return await write(owner, pod, file);
    } finally {
      onChange();
    }
  };
  return stack(
    fileAction('Upload a file', upload, 'primary', field('Where may a new file be stored?', place)),
    note(
      `Up to ${MAX_FILE_MB} MB. Each file gets its own pod (a personal data store), encrypted with a key that the service holds.`,
    ),
  );
}

function checkSize(file: File): void {
  if (file.size > MAX_FILE_MB * 1e6)
    throw new Error(`${file.name} is too large. Choose a file of at most ${MAX_FILE_MB} MB.`);
}

function readName({ records }: Session, text: string): string {
  const name = text
    .normalize()
    .replace(/\p{Cc}/gu, ' ')
    .trim();
  if (name === '' || Buffer.byteLength(name) > MAX_NAME_BYTES) throw new Error('Give the file a short name.');
  if (records.living(name) !== undefined)
    throw new Error(`You already have a file named ${name}. Rename or replace it under “More”.`);
  return name;
}

async function write(owner: PodOwner, { policy, name, vector }: RecordedPod, chosen: File): Promise<Child> {
  const file = { name, type: chosen.type, modifiedMs: chosen.lastModified };
  const { isFragile } = await owner.upload(policy, chosen, { context: vector, file });
  return paragraph(
    `${name} is stored.${isFragile ? ' Only one computer has it so far, so keep your own copy.' : ''}`,
    'good',
  );
}

function showPod(session: Session, pod: RecordedPod, file?: StoredFile): HTMLElement {
  const { owner } = session;
  const { name, number } = pod;
  const erase = async (): Promise<void> => {
    if (!confirm(`Delete ${name} everywhere? This cannot be undone.`)) return;
    let first: PodDeletionState | null = await remove(session, number);
    const certificate = loaded(async (reload) => {
      const state = first ?? (await remove(session, number));
      first = null;
      return showCertificate(state, reload);
    });
    box.replaceWith(card(name, certificate));
  };
  const onRenamed = (renamed: RecordedPod): void => box.replaceWith(showPod(session, renamed, file));
  const onReplaced = async (): Promise<void> => {
    file = (await owner.look(number)).versions[0]?.file ?? undefined;
    details.textContent = describeFile(name, file);
  };
  const details = note(describeFile(name, file));
  const box = card(
    name,
    name === `pod-${number}` &&
      note('This file was named on another device. You can rename it under “More”.'),
    details,
    action('Download', async () => downloadVersions(name, await owner.open(number))),
    element(
      'div',
      {},
      fold('Where it is', () => showPlaces(owner, number)),
      fold('Who used it', () => showReaders(owner, number)),
      fold('Sharing', () => showSharing(owner, pod)),
      fold('More', () =>
        stack(...listTools(session, pod, onRenamed, onReplaced), action('Delete', erase, 'danger')),
      ),
    ),
  );
  return box;
}

function describeFile(shownName: string, file?: StoredFile): string {
  if (file === undefined) return '';
  const { name = shownName, type, sizeBytes, modifiedMs } = file;
  const changed = modifiedMs !== undefined && `last changed ${formatDate(modifiedMs * 1_000)}`;
  return [name !== shownName && `Stored as ${name}`, counted(sizeBytes, 'byte'), type, changed]
    .filter(Boolean)
    .join(', ');
}

function listTools(
  session: Session,
  pod: RecordedPod,
  onRenamed: (pod: RecordedPod) => void,
  onReplaced: () => Promise<void>,
): HTMLElement[] {
  const { owner } = session;
  const { name, number } = pod;
  const input = element('input', { value: name, required: true });
  const rename = (): void => {
    const changed = { name: input.value === name ? name : readName(session, input.value) };
    session.records.update(number, changed);
    onRenamed({ ...pod, ...changed });
  };
  const replace = async (file: File): Promise<Child> => {
    checkSize(file);
    if (!confirm(`Replace the contents of ${name} with ${file.name}?`)) return false;
    const isEmpty = (await owner.where(number)).every(({ sizes }) => sizes.length === 0);
    const told = await write(
      owner,
      { ...pod, vector: isEmpty ? [] : [...(await owner.look(number)).vector] },
      file,
    );
    // The write has succeeded, even if its details cannot be shown yet.
    await onReplaced().catch(() => undefined);
    return told;
  };
  // The RDF libraries are most of the page's code, so they are loaded on demand.
  const exportArchive = async (): Promise<Child> =>
    download(`${name}.pod.zip`, await (await import('./pod-archive.ts')).packPod(owner, number));
  return [
    action('Rename', rename, '', field('File name', input)),
    fileAction('Replace contents', replace),
    action('Export for another service', exportArchive),
  ];
}

async function showPlaces(owner: PodOwner, number: number): Promise<Child> {
  const places = (await owner.where(number)).flatMap(
    ({ host, isSilent, region, sizes, isOpen, isQuarantined, isDamaged }) => {
      if (isSilent) return [`${host} does not answer, and may have a copy`];
      const size = counted(
        sizes.reduce((sum, one) => sum + one, 0),
        'byte',
      );
      const state = `${isOpen ? 'not encrypted' : 'encrypted'}${isQuarantined ? ', unavailable for now' : ''}${isDamaged ? ', damaged' : ''}`;
      return sizes.length === 0 ? [] : [`${describeRegion(region)}, on ${host}: ${size}, ${state}`];
    },
  );
  return (
    list(places) || paragraph('No contents are stored. To upload them, use “Replace contents” under “More”.')
  );
}

/** Deletes a pod. Hosts return the certificate only in reply to a deletion, so this also fetches it again. */
async function remove(session: Session, number: number): Promise<PodDeletionState> {
  const state = await session.owner.remove(number);
  if (state.isCertified || state.isQualified) session.records.update(number, { goneWallUs: state.atWallUs });
  return state;
}

function showCertificate(state: PodDeletionState, reload: () => void): HTMLElement {
  const missing = state.missing.join(', ');
  if (!state.isCertified && !state.isQualified)
    return stack(
      paragraph(`The deletion has begun. The certificate is waiting for ${missing}.`),
      action('Check again', reload),
    );
  return stack(
    element('h3', {}, 'Deletion certificate'),
    state.isCertified
      ? paragraph(
          'Every computer that stores files has confirmed the deletion. Your browser has checked the signature.',
          'good',
        )
      : problem(
          `The file is deleted, but these computers left the service and may still have a copy: ${missing}.`,
        ),
    paragraph(
      'The certificate does not cover backups. The file becomes unreadable in them once each computer has made its next backup.',
    ),
    row('Certified by', state.by),
    row('Date', formatDate(state.atWallUs)),
    action('Save certificate', () => download('deletion-certificate.json', JSON.stringify(state, null, 1))),
  );
}
