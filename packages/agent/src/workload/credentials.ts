import type { JsonObject } from '@lockstep/client/client';
import { Secret } from '@lockstep/contract/secret';
import type { BundleHolder, BundleSequences } from '../bundle-report/bundle-reports.ts';
import { describePkiCertificate } from '../certificates/pki-certificate.ts';
import { RenewedCertificate, type RenewedCertificateOptions } from '../certificates/renewed-certificate.ts';
import { mintJwtSvid } from '../certificates/svid-minter.ts';
import { type CertificateRequest, countFolders, type FileSource } from '@lockstep/service/delivery/file-spec';
import { SecretSnapshot } from '../changes/secret-snapshot.ts';
import type { LoginMethod } from '../login/login-methods.ts';
import { generatePassword, revealSourceFields } from '../relay/address.ts';
import { getTrustDomain, type IdentitySource, type SpiffeIdentity } from '../socket/identity.ts';
import type { WatchChanges } from '../sources/source.ts';
import type { AgentContext } from './context.ts';
import type { ItemHealth } from './item-health.ts';
import { secretsBytesMax } from './limits.ts';
import type { HostSession, PinnedSecret, Requester, SpiffeSpec, WorkloadOptions } from './options.ts';
import { RetiredCredentials } from './retired-credentials.ts';
import { SavedSecret, type SavedSecretOptions, type SecretState } from './saved-secret.ts';
import { SavedSession } from './saved-session.ts';
import { computeDigest } from './state-file.ts';
import type { RunStep } from './step-queue.ts';
import { listCredentials, type RetiredCredential, type WorkloadState } from './workload-state.ts';
import { type SourceValue, type ValueSource, getSourceKey } from './source-value.ts';

/** Characters of a token's digest that the status shows as its version. */
const tokenVersionLength = 8;
/** Default time that a workload has to stop using replaced credentials, after its reload command has succeeded. */
const revocationDelayMsDefault = 300_000;

export interface CredentialsHooks {
  /** Returns the health of an item, by its name or its source's key. */
  readonly getHealth: (key: string) => ItemHealth;
  readonly runStep: RunStep;
  readonly onChange: () => void;
  readonly onLeaseReplace?: SavedSecretOptions['onReplace'];
}

/** How a workload reaches the cluster. */
type LoginPlan =
  /** The workload logs in with credentials of its own. Its token mints its SVIDs and reads its secrets. */
  | { readonly kind: 'own'; readonly login: LoginMethod }
  /** The host mints the SVIDs. The workload logs in with one, and its token reads its secrets. */
  | { readonly kind: 'svid'; readonly login: LoginMethod; readonly host: HostSession }
  /** The workload has no token, so the host mints and reads. */
  | { readonly kind: 'host'; readonly host: HostSession };

/** `minter` mints SVIDs. `reader` reads secrets and requests certificates, so `owner` holds the leases. */
type Sessions = { readonly minter: HostSession; readonly reader: HostSession } & (
  | { readonly owner: 'host' }
  | { readonly owner: 'workload'; readonly own: SavedSession }
);

/** What a workload reuses from an earlier process. */
type ResumedState = Pick<WorkloadState, 'tokens' | 'certificates' | 'secrets'>;

/** Keeps the SVID, the token, the certificates and the secrets of one workload current. Each is retried by itself. */
export class WorkloadCredentials {
  readonly retired: RetiredCredentials;
  readonly bundleHolder: BundleHolder;
  readonly snapshot: SecretSnapshot;
  readonly #changes: WatchChanges;
  readonly #context: AgentContext;
  readonly #hooks: CredentialsHooks;
  readonly #identity: string;
  readonly #resumed: ResumedState;
  readonly #sessions: Sessions;
  readonly #certificates = new Map<string, RenewedCertificate>();
  readonly #secrets = new Map<string, SavedSecret>();
  /** Set if a file uses a relay. It is saved, because a new one would restart the program. */
  readonly #relayPassword: Secret | undefined;
  #pinned: ReadonlyMap<string, PinnedSecret['value']> = new Map();
  #secretBytes: ReadonlyMap<string, number> = new Map();

  constructor(
    context: AgentContext,
    options: WorkloadOptions,
    saved: WorkloadState | undefined,
    hooks: CredentialsHooks,
  ) {
    this.#context = context;
    this.#hooks = hooks;
    this.snapshot = new SecretSnapshot(this.#secrets, context.now, hooks.onChange);
    const { spiffe, files, revocationDelayMs = revocationDelayMsDefault } = options;
    const plan = planLogin(options);
    this.#identity = describeIdentity(context, options, plan);
    this.#resumed = saved?.identity === this.#identity ? saved : { tokens: [], certificates: {}, secrets: {} };
    this.#sessions = this.#openSessions(plan, options);
    const { minter, reader } = this.#sessions;
    // The workloads of a host share its subscription and its reports, so the cluster's load does not grow with their
    // number.
    this.#changes = context.changes.getWatcher(minter);
    this.bundleHolder = context.reports.openHolder(minter, plan.kind === 'own' ? options.name : context.hostName);
    if (spiffe !== undefined) this.#startSvid(spiffe);
    const sources = files.flatMap((file) => file.sources);
    // Nothing restarts a pod's relay, so its password also outlives a change of the identity.
    const password = saved?.identity === this.#identity || plan.kind === 'own' ? saved?.relayPassword : undefined;
    if (sources.some(({ kind }) => kind === 'relay'))
      this.#relayPassword = password === undefined ? generatePassword() : Secret.fromText(password);
    const folderCount = countFolders(sources);
    this.pin(options.pinned ?? []);
    for (const source of sources) this.#startSource(source, folderCount, options.databasePaths);
    this.snapshot.update();
    this.retired = new RetiredCredentials({
      initial: saved === undefined ? [] : this.#listUnused(saved),
      clients: { client: context.client, host: minter, workload: reader },
      delayMs: revocationDelayMs,
      health: hooks.getHealth('revocation'),
      now: context.now,
      onChange: hooks.onChange,
    });
  }

  /** Replaces the values of the pinned secrets. Their paths must stay the same. */
  pin(secrets: readonly PinnedSecret[]): void {
    // An earlier workload may have read a secret itself that the cluster now refuses.
    const findSaved = (path: string): PinnedSecret['value'] => {
      const saved = this.#resumed.secrets[getSourceKey({ kind: 'secret', path })];
      return saved && { fields: saved.fields, version: saved.version, writtenMs: saved.writtenMs };
    };
    this.#pinned = new Map(secrets.map(({ path, value }) => [path, value ?? findSaved(path)]));
  }

  /** Returns undefined before the first value. The value may have expired. */
  getValue(source: ValueSource): SourceValue | undefined {
    if (source.kind === 'token') {
      const token = this.#sessions.owner === 'workload' ? this.#sessions.own.current : undefined;
      if (token === undefined) return undefined;
      const id = token.id.revealText();
      const expiresMs = this.#sessions.reader.getTokenExpiresMs?.();
      return { fields: { token: id }, expiresMs, version: computeDigest(id).slice(0, tokenVersionLength) };
    }
    if (source.kind === 'secret') {
      const pinned = this.#pinned.get(source.path);
      if (pinned !== undefined) return { ...pinned, expiresMs: undefined };
      const state = this.#getSecret(getSourceKey(source));
      // A lease ends with its token.
      const tokenExpiresMs = this.#sessions.reader.getTokenExpiresMs?.() ?? Infinity;
      const tokenEndedMs = tokenExpiresMs <= this.#context.now() ? tokenExpiresMs : Infinity;
      const expiresMs = state?.lease ? Math.min(state.lease.expiresMs, tokenEndedMs) : state?.validity?.expiresAtMs;
      return state && { fields: state.fields, expiresMs, version: state.version, writtenMs: state.writtenMs };
    }
    if (source.kind === 'relay')
      return (
        this.#relayPassword && { fields: revealSourceFields(source.port, this.#relayPassword), expiresMs: undefined }
      );
    return this.#certificates.get(getSourceKey(source))?.revealValue();
  }

  /** Returns the workload's own session, if it has one. It never returns the host's. */
  getOwnSession(): HostSession | undefined {
    return this.#sessions.owner === 'workload' ? this.#sessions.own.client : undefined;
  }

  getSpiffeIdentity(): SpiffeIdentity | undefined {
    const { certificate, bundle } = this.#certificates.get('svid')?.current ?? {};
    if (certificate?.spiffeId === undefined || bundle?.spiffe === undefined) return undefined;
    const { spiffeId, chain: chainPem, key: keyPem, expiresMs } = certificate;
    const bundles = new Map(Object.entries(bundle.spiffe.domains)).set(getTrustDomain(spiffeId), bundle.spiffe.own);
    return { spiffeId, chainPem, keyPem, expiresMs, bundles };
  }

  getBundleSequences(): BundleSequences {
    return new Map(
      [...this.#certificates.values()].flatMap(({ current, reportPath }) =>
        current ? [[reportPath, current.bundle.sequence]] : [],
      ),
    );
  }

  /** Returns what the socket serves. The workload chooses only the audience of a JWT-SVID. */
  buildIdentitySource(spiffe: SpiffeSpec): IdentitySource {
    return {
      getIdentity: () => this.getSpiffeIdentity(),
      mintJwt: (audience) => mintJwtSvid(this.#sessions.minter, spiffe, audience),
    };
  }

  save(): Omit<WorkloadState, 'files' | 'access' | 'reloadedDigest'> {
    // If a secret's mount is disabled, the next workload reads that secret itself, and must keep its last value.
    const pinned = [...this.#pinned].map(([path, value]) => [getSourceKey({ kind: 'secret', path }), value] as const);
    const secrets = [...this.#secrets.keys()].map((key) => [key, this.#getSecret(key)] as const);
    return {
      identity: this.#identity,
      owner: this.#sessions.owner,
      tokens: this.#sessions.owner === 'workload' ? this.#sessions.own.save() : [],
      certificates: Object.fromEntries([...this.#certificates].map(([key, certificate]) => [key, certificate.save()])),
      secrets: Object.fromEntries([...pinned, ...secrets]),
      relayPassword: this.#relayPassword?.revealText(),
      retired: this.retired.entries,
    };
  }

  /** Stops renewal, and waits for the requests that may create a lease or a token. */
  async stop(): Promise<void> {
    const session = this.#sessions.owner === 'workload' ? [this.#sessions.own] : [];
    const parts = [this.snapshot, ...this.#certificates.values(), ...this.#secrets.values(), this.retired, ...session];
    await Promise.all(parts.map((part) => part.stop()));
  }

  #getSecret(key: string): SecretState | undefined {
    return this.snapshot.get(key) ?? this.#secrets.get(key)?.state;
  }

  #openSessions(plan: LoginPlan, { firstSession, loginSpiffe }: WorkloadOptions): Sessions {
    if (plan.kind === 'host') return { owner: 'host', minter: plan.host, reader: plan.host };
    const own = new SavedSession(this.#context, {
      login: plan.login,
      saved: this.#resumed.tokens,
      host: plan.kind === 'svid' ? plan.host : undefined,
      isOfService: loginSpiffe !== undefined,
      firstLogin: this.#resumed.tokens.length === 0 ? firstSession?.handOver() : undefined,
      health: this.#hooks.getHealth('token'),
      onChange: this.#hooks.onChange,
    });
    return { owner: 'workload', own, minter: plan.kind === 'svid' ? plan.host : own.client, reader: own.client };
  }

  #startSvid(spiffe: SpiffeSpec): void {
    const { client, minter } = this.#context;
    const session = this.#sessions.minter;
    const { mount, role, isFederated = false } = spiffe;
    this.#startCertificate('svid', {
      action: `mint an SVID from ${mount}/role/${role}`,
      issue: (signal) => minter.mint(session, spiffe, signal),
      schedule: minter.getSchedule(session),
      location: isFederated ? { kind: 'federated', mount, client: session } : { kind: 'spiffe', mount, client },
    });
  }

  #startSource(source: FileSource, folderCount: number, databasePaths: readonly string[] = []): void {
    const key = getSourceKey(source);
    if (source.kind === 'svid' || source.kind === 'relay') return;
    if (this.#certificates.has(key) || this.#secrets.has(key)) return;
    if (source.kind === 'certificate') return this.#startPkiCertificate(key, source);
    if (this.#pinned.has(source.path)) return;
    const secret = new SavedSecret(this.#context, {
      client: this.#sessions.reader,
      path: source.path,
      parameters: source.parameters,
      folderCount,
      isInDatabaseMount: databasePaths.includes(source.path),
      changes: this.#changes,
      openHold: (wake) => this.#context.revalidators.openHold(this.#sessions.minter, wake),
      checkFields: (fields) => this.#reserveBytes(key, fields),
      saved: this.#resumed.secrets[key],
      health: this.#hooks.getHealth(key),
      onChange: () => {
        this.snapshot.update();
        this.#hooks.onChange();
      },
      onReplace: ({ id, expiresMs }) => {
        this.retired.add({ kind: `${this.#sessions.owner}-lease`, id, expiresMs });
        this.#hooks.onLeaseReplace?.({ id, expiresMs });
      },
    });
    this.#secrets.set(key, secret);
  }

  /**
   * The state holds whole secrets, however little the files use.
   * If it did not fit its volume, no new token could be saved.
   */
  #reserveBytes(key: string, fields: JsonObject): void {
    const sizes = new Map(this.#secretBytes).set(key, Buffer.byteLength(JSON.stringify(fields)));
    if ([...sizes.values()].reduce((sum, bytes) => sum + bytes) > secretsBytesMax)
      throw new Error(`the workload's secrets would have more than ${secretsBytesMax} bytes`);
    this.#secretBytes = sizes;
  }

  #startPkiCertificate(key: string, request: CertificateRequest): void {
    const { client: bundleClient, keyQueue } = this.#context;
    const clients = { client: this.#sessions.reader, bundleClient, keyQueue };
    this.#startCertificate(key, describePkiCertificate(request, clients));
  }

  #startCertificate(
    key: string,
    source: Pick<RenewedCertificateOptions, 'action' | 'issue' | 'schedule' | 'location'>,
  ): void {
    const { bundles, now } = this.#context;
    const { parseChain } = this.#context.machine;
    const { getHealth, runStep, onChange } = this.#hooks;
    const saved = this.#resumed.certificates[key];
    const options = { ...source, bundles, changes: this.#changes, now, saved, runStep, parseChain, onChange };
    this.#certificates.set(key, new RenewedCertificate({ ...options, health: getHealth(key) }));
  }

  /**
   * Returns the credentials of `saved` that must be revoked: all of another identity, or else those that are no longer
   * used.
   */
  #listUnused(saved: WorkloadState): readonly RetiredCredential[] {
    if (saved.identity !== this.#identity) return listCredentials(saved);
    const leases = Object.entries(saved.secrets).flatMap(([key, secret]) =>
      this.#secrets.has(key) ? [] : (secret?.lease ?? []),
    );
    return [
      ...saved.retired,
      ...leases.map(({ id, expiresMs }) => ({ kind: `${saved.owner}-lease` as const, id, expiresMs })),
    ];
  }
}

function planLogin(options: WorkloadOptions): LoginPlan {
  const { login, loginSpiffe: spiffe = options.spiffe, files, hasTokenFile, apiProxy, pinned = [] } = options;
  const needsToken = (source: FileSource): boolean =>
    source.kind === 'secret' ? !pinned.some(({ path }) => path === source.path) : source.kind === 'certificate';
  const usesToken = hasTokenFile || apiProxy !== undefined || files.some(({ sources }) => sources.some(needsToken));
  if (login.kind === 'own' || spiffe === undefined || !usesToken) return login;
  return { kind: 'svid', host: login.host, login: buildSvidLogin(login.host, spiffe) };
}

/** Returns the login of a workload with a JWT-SVID that its host mints. */
function buildSvidLogin(host: Requester, spiffe: SpiffeSpec): LoginMethod {
  const { mount = 'spiffe', audience = 'lockstep', role = '' } = spiffe.login ?? {};
  // A JWT-SVID needs no TLS connection of its own, so all workloads log in over the same connections.
  const jwt = async (): Promise<string> => (await mintJwtSvid(host, spiffe, [audience])).revealText();
  return { method: 'jwt', mount, role, jwt };
}

function describeIdentity(context: AgentContext, options: WorkloadOptions, plan: LoginPlan): string {
  const { loginSpiffe: spiffe = options.spiffe, access, credentialsGeneration } = options;
  const { connection, enrollment } = context;
  // JSON omits the functions that read credentials.
  const caller = plan.kind === 'own' ? plan.login : { hasToken: plan.kind === 'svid' };
  return computeDigest(
    // The previous group may have copied the keys and tokens, so another group gets new ones.
    JSON.stringify([
      connection.namespace,
      access,
      caller,
      spiffe?.mount,
      spiffe?.role,
      spiffe?.workload,
      spiffe?.login,
      ...(enrollment === undefined ? [] : [enrollment]),
      ...(credentialsGeneration === undefined ? [] : [{ credentialsGeneration }]),
    ]),
  );
}
