/** The body types of the built-in kinds. Those of membership are declared beside their shapes. */
import type { Plan, StopAgent, AskStep, AgentState, AgentsFound, StepResult } from './agent-plan.ts';
import type {
  FindClusters,
  Exports,
  ClusterNews,
  PeeringNews,
  Offered,
  Clusters,
  Session,
} from './border-bodies.ts';
import type {
  Store,
  Stored,
  Load,
  Loaded,
  Infer,
  Inferred,
  UpstreamSlots,
  Noted,
  Sign,
  Signed,
  Dial,
  Dialled,
  Route,
  Transferring,
} from './device-bodies.ts';
import type { ResetMajority, MajorityReset } from './host-sets.ts';
import type {
  Agreed,
  NewKey,
  TakeKey,
  Keyed,
  ListKeys,
  KeysListed,
  DestroyKeys,
  KeysDestroyed,
  Wrap,
  Wrapped,
  Seal,
  Sealed,
  Open,
  Opened,
} from './key-bodies.ts';
import type { Beat } from './kinds.ts';
import type * as kinds from './kinds.ts';
import type {
  ModelRound,
  FindHolders,
  FindCanary,
  ModelNews,
  Canary,
  ModelOrder,
  PageWanted,
  ChunkWanted,
  Holder,
  ModelState,
  PageReply,
  ChunkReply,
  PageUpload,
  LoadModel,
  ModelLoaded,
  UnloadModel,
  CorruptContent,
} from './model-bodies.ts';
import type {
  InventoryWanted,
  PodVersions,
  Inventory,
  PodUploaded,
  PodChunkWanted,
  PodChunk,
  Verify,
  Verified,
  VerifyKeys,
  VerifyRecords,
  RecordsVerified,
} from './pod-chunks.ts';
import type {
  Lease,
  PodCheck,
  PodChecked,
  PodOverride,
  PodWrite,
  PodRead,
  PodDelete,
  PodRule,
  PodConsent,
  PodKeyWanted,
  Leased,
  PodWritten,
  PodFound,
  PodDeleted,
  PodRuled,
  PodConsented,
  PodKeyGiven,
  PodCopied,
  PodOffer,
  PodKept,
  PodMetadataUpdate,
  PodMetadataAck,
  PodKeyCopied,
} from './pod-records.ts';
import type { DirectoryPart, Announcement, EvidenceFound, Rows } from './registry-bodies.ts';
import type {
  Find,
  Cross,
  Cancel,
  Resend,
  Found,
  Working,
  Answer,
  Refused,
  Piece,
} from './request-bodies.ts';
import type { RequestSpec, Run } from './request-spec.ts';
import type { TestimonyMessage, LevelReport, TestimonySum } from './standing-documents.ts';

declare module '../kernel/payload.ts' {
  interface Bodies {
    [kinds.FIND]: Find;
    [kinds.FIND_OFFERS]: EmptyBody;
    [kinds.DIRECTORY]: DirectoryPart;
    [kinds.FIND_CLUSTERS]: FindClusters;
    [kinds.AGENTS]: EmptyBody;
    [kinds.LEASE]: Lease;
    [kinds.POD_CHECK]: PodCheck;
    [kinds.MODEL_ROUND]: ModelRound;
    [kinds.FIND_HOLDERS]: FindHolders;
    [kinds.FIND_CANARY]: FindCanary;
    [kinds.POD_INVENTORY_WANTED]: InventoryWanted;
    [kinds.POD_VERSIONS_WANTED]: PodVersions;
    [kinds.MANIFEST]: Announcement;
    [kinds.MANIFEST_WANTED]: EmptyBody;
    [kinds.EXPORTS]: Exports;
    [kinds.EVIDENCE]: EvidenceFound;
    [kinds.CLUSTER_NEWS]: ClusterNews;
    [kinds.PEERING]: PeeringNews;
    [kinds.TESTIMONY]: TestimonyMessage;
    [kinds.LEVEL]: LevelReport;
    [kinds.TESTIMONY_SUM]: TestimonySum;
    [kinds.POD_CHECKED]: PodChecked;
    [kinds.POD_OVERRIDDEN]: PodOverride;
    [kinds.MODEL_NEWS]: ModelNews;
    [kinds.CANARY]: Canary;
    [kinds.CANARY_WAITING]: FindCanary;
    [kinds.POD_INVENTORY]: Inventory;
    [kinds.POD_VERSIONS]: PodVersions;
    [kinds.ASK]: RequestSpec;
    [kinds.RUN]: Run;
    [kinds.CROSS]: Cross;
    [kinds.AGENT]: Plan;
    [kinds.AGENT_STOP]: StopAgent;
    [kinds.STEP]: AskStep;
    [kinds.CANCEL]: Cancel;
    [kinds.RESEND]: Resend;
    [kinds.INQUIRE]: EmptyBody;
    [kinds.WAITING]: EmptyBody;
    [kinds.STALLED]: EmptyBody;
    [kinds.POD_WRITE]: PodWrite;
    [kinds.POD_READ]: PodRead;
    [kinds.POD_DELETE]: PodDelete;
    [kinds.POD_RULE]: PodRule;
    [kinds.POD_OVERRIDE]: PodOverride;
    [kinds.RESET_MAJORITY]: ResetMajority;
    [kinds.POD_CONSENT]: PodConsent;
    [kinds.POD_KEY]: PodKeyWanted;
    [kinds.MODEL]: ModelOrder;
    [kinds.PAGE_WANTED]: PageWanted;
    [kinds.CHUNK_WANTED]: ChunkWanted;
    [kinds.DRAIN]: EmptyBody;
    [kinds.FOUND]: Found;
    [kinds.OFFERED]: Offered;
    [kinds.WORKING]: Working;
    [kinds.ANSWER]: Answer;
    [kinds.REFUSED]: Refused;
    [kinds.CLUSTERS]: Clusters;
    [kinds.AGENT_STATE]: AgentState;
    [kinds.AGENTS_FOUND]: AgentsFound;
    [kinds.STEP_RESULT]: StepResult;
    [kinds.LEASED]: Leased;
    [kinds.POD_WRITTEN]: PodWritten;
    [kinds.POD_FOUND]: PodFound;
    [kinds.POD_DELETED]: PodDeleted;
    [kinds.POD_RULED]: PodRuled;
    [kinds.PIECE]: Piece;
    [kinds.POD_CONSENTED]: PodConsented;
    [kinds.POD_KEY_GIVEN]: PodKeyGiven;
    [kinds.HOLDER]: Holder;
    [kinds.MODEL_STATE]: ModelState;
    [kinds.POD_UPLOADED]: PodUploaded;
    [kinds.POD_WORKING]: EmptyBody;
    [kinds.MAJORITY_RESET]: MajorityReset;
    [kinds.ROWS]: Rows;
    [kinds.POD_COPY]: PodCopied;
    [kinds.POD_OFFER]: PodOffer;
    [kinds.POD_KEPT]: PodKept;
    [kinds.POD_METADATA]: PodMetadataUpdate;
    [kinds.POD_METADATA_STORED]: PodMetadataAck;
    [kinds.POD_KEY_COPY]: PodKeyCopied;
    [kinds.MODEL_PAGE]: PageReply;
    [kinds.CHUNK]: ChunkReply;
    [kinds.MODEL_STOCK]: PageUpload;
    [kinds.POD_CHUNK_WANTED]: PodChunkWanted;
    [kinds.POD_CHUNK]: PodChunk;
    [kinds.BEAT]: Beat;
    [kinds.SESSION]: Session;
    [kinds.NACK]: EmptyBody;
    [kinds.STORE]: Store;
    [kinds.STORED]: Stored;
    [kinds.LOAD]: Load;
    [kinds.LOADED]: Loaded;
    [kinds.INFER]: Infer;
    [kinds.INFERRED]: Inferred;
    [kinds.UPSTREAM_SLOTS]: UpstreamSlots;
    [kinds.NOTED]: Noted;
    [kinds.SIGN]: Sign;
    [kinds.SIGNED]: Signed;
    [kinds.DIAL]: Dial;
    [kinds.DIALLED]: Dialled;
    [kinds.ROUTE]: Route;
    [kinds.AGREE]: EmptyBody;
    [kinds.AGREED]: Agreed;
    [kinds.NEW_KEY]: NewKey;
    [kinds.TAKE_KEY]: TakeKey;
    [kinds.KEYED]: Keyed;
    [kinds.LIST_KEYS]: ListKeys;
    [kinds.KEYS_LISTED]: KeysListed;
    [kinds.DESTROY_KEYS]: DestroyKeys;
    [kinds.KEYS_DESTROYED]: KeysDestroyed;
    [kinds.WRAP]: Wrap;
    [kinds.WRAPPED]: Wrapped;
    [kinds.SEAL]: Seal;
    [kinds.LOAD_MODEL]: LoadModel;
    [kinds.MODEL_LOADED]: ModelLoaded;
    [kinds.UNLOAD_MODEL]: UnloadModel;
    [kinds.MODEL_UNLOADED]: UnloadModel;
    [kinds.SEALED]: Sealed;
    [kinds.OPEN]: Open;
    [kinds.OPENED]: Opened;
    [kinds.CONTENT_FALSE]: CorruptContent;
    [kinds.VERIFY]: Verify;
    [kinds.VERIFIED]: Verified;
    [kinds.VERIFY_KEYS]: VerifyKeys;
    [kinds.KEYS_VERIFIED]: VerifyKeys;
    [kinds.VERIFY_RECORDS]: VerifyRecords;
    [kinds.RECORDS_VERIFIED]: RecordsVerified;
    [kinds.TRANSFERRING]: Transferring;
  }
}
