import type { DelegatedRequest, ParentFact } from '@lockstep/contract/delegation';
import type { Call } from '@lockstep/contract/engine';
import type { EngineEvent } from '@lockstep/contract/engine-event';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import { generateUuid } from '@lockstep/contract/uuid';
import type { CaKey, Issuer, PkiFact, RotationConfig } from '../facts.generated.ts';
import { buildIssuerDeletionFacts } from '../issuers/delete-issuers.ts';
import { type IssuerEntry, loadIssuers } from '../issuers/issuer-chains.ts';
import { findIssuer, parseIssuerRecord } from '../issuers/load-issuer.ts';
import { caKeyStorageKey, rotationStorageKey } from '../keys.ts';
import { issuersPerMountMax } from '../limits.ts';
import type { RevokingDecision } from '../revocation/revoke-in-other-mounts.ts';
import { encodeCertificate } from './parent-issuers.ts';
import { readRotationConfig, readRewoundRotationState } from './records.ts';
import { encodeRotationState, type RotationState } from './state.ts';

/** Loads a mount's issuers and rotation state. `config` replaces the stored settings. */
export async function loadRotationDraft(
  call: Call,
  config: RotationConfig = readRotationConfig(call.state),
): Promise<RotationDraft> {
  return new RotationDraft(call, config, await loadIssuers(call.state));
}

/**
 * A mount's issuers and rotation state, with the changes of one transaction. Each step sees the changes of the steps
 * before it. A step does all that can fail before it changes the draft, so the draft can be recorded after an error.
 */
export class RotationDraft {
  readonly call: Call;
  readonly config: RotationConfig;
  progress: RotationState;
  readonly #deleted: IssuerEntry[] = [];
  readonly #issuers: Map<string, IssuerEntry>;
  #currentId: string | undefined;
  readonly #facts: PkiFact[] = [];
  readonly #parentFacts: ParentFact[] = [];
  readonly #revokedAtParent: string[] = [];
  readonly #events: EngineEvent[] = [];

  constructor(call: Call, config: RotationConfig, issuers: readonly IssuerEntry[]) {
    this.call = call;
    this.config = config;
    this.progress = readRewoundRotationState(call);
    this.#issuers = new Map(issuers.map((entry) => [entry.id, entry]));
    this.#currentId = findIssuer(call.state, 'default')?.id;
  }

  get issuers(): readonly IssuerEntry[] {
    return [...this.#issuers.values()];
  }

  /** The default issuer. */
  get current(): IssuerEntry | undefined {
    return this.#currentId === undefined ? undefined : this.find(this.#currentId);
  }

  /** The successor, once it is signed. */
  get next(): IssuerEntry | undefined {
    const { next } = this.progress;
    return next?.stage === 'prepared' ? this.find(next.issuerId) : undefined;
  }

  find(id: string): IssuerEntry | undefined {
    return this.#issuers.get(id);
  }

  change(progress: Partial<RotationState>): void {
    this.progress = { ...this.progress, ...progress };
  }

  /** Throws unless the mount can take `count` more issuers. */
  requireRoom(count: number): void {
    if (this.#issuers.size + count > issuersPerMountMax)
      throw new LockstepError('failed-precondition', `a mount has at most ${issuersPerMountMax} issuers; delete some`);
  }

  /** Adds an issuer, which is deleted after it expires. */
  addIssuer(record: Issuer): IssuerEntry {
    const entry = { id: generateUuid(this.call.random), issuer: parseIssuerRecord(record) };
    this.#issuers.set(entry.id, entry);
    this.#facts.push({ type: 'issuerAdded', issuerId: entry.id, issuer: record });
    this.scheduleRetirement(entry);
    return entry;
  }

  updateIssuer(id: string, changes: Partial<Issuer>): void {
    const before = this.find(id);
    if (before === undefined) return;
    const record = { ...before.issuer.record, ...changes };
    this.#issuers.set(id, { id, issuer: parseIssuerRecord(record) });
    this.#facts.push({ type: 'issuerUpdated', issuerId: id, issuer: record });
  }

  deleteIssuer(id: string): void {
    const entry = this.find(id);
    if (entry !== undefined) this.#deleted.push(entry);
    this.#issuers.delete(id);
  }

  findAddedKey(keyId: string): CaKey | undefined {
    return this.#facts.filter((fact) => fact.type === 'keyAdded').find((fact) => fact.keyId === keyId)?.key;
  }

  /** Reports whether a key is stored, or is added by this draft. */
  hasKey(keyId: string): boolean {
    return this.findAddedKey(keyId) !== undefined || this.call.state.get(caKeyStorageKey(keyId)) !== undefined;
  }

  /** Deletes a stored key, unless an issuer uses it. */
  deleteUnusedKey(keyId: string): void {
    if (this.issuers.some(({ issuer }) => issuer.record.keyId === keyId)) return;
    if (this.call.state.get(caKeyStorageKey(keyId)) !== undefined) this.#facts.push({ type: 'keyDeleted', keyId });
  }

  setCurrent(id: string): void {
    this.#currentId = id;
    this.#facts.push({ type: 'defaultIssuerSet', issuerId: id });
  }

  scheduleRetirement({ id, issuer: { record, certificate } }: IssuerEntry): void {
    const others = this.progress.retirements.filter(({ issuerId }) => issuerId !== id);
    this.change({
      retirements: [...others, { issuerId: id, keyId: record.keyId || undefined, notAfterMs: certificate.notAfterMs }],
    });
  }

  record(...facts: readonly PkiFact[]): void {
    this.#facts.push(...facts);
  }

  /** Publishes the event `pki/rotation-<step>`. */
  publish(step: string, metadata: { readonly [name: string]: string }): void {
    this.#events.push({ type: `pki/rotation-${step}`, path: 'rotation', metadata });
  }

  /** Sends a request to the parent mount. The parent's facts are recorded with the draft. */
  async sendToParent(request: DelegatedRequest): Promise<JsonObject> {
    const { data, facts } = await this.call.delegation.send(this.config.parent, request);
    this.#parentFacts.push(...facts);
    return data;
  }

  /** Has the parent mount revoke an issuer's certificate. The issuer then ends in every other mount that has it. */
  async revokeAtParent(entry: IssuerEntry): Promise<void> {
    const certificate = encodeCertificate(entry);
    const { revoked } = await this.sendToParent({
      operation: 'write',
      path: 'delegation/revoke',
      data: { certificate },
    });
    if (revoked === true) this.#revokedAtParent.push(certificate);
  }

  /** Returns the changes. Chains are built here, when all issuers are known. */
  async decide(): Promise<Omit<RevokingDecision, 'reply'>> {
    const deleted = this.#deleted;
    // Expired cross certificates and parents leave the chains. They stay stored, so that a rewind can restore the
    // chains.
    const expired = this.progress.retirements.filter(
      ({ keyId, notAfterMs }) => keyId === undefined && notAfterMs <= this.call.now,
    );
    const chained = this.issuers.filter(({ id }) => !expired.some(({ issuerId }) => issuerId === id));
    const isChanged =
      deleted.length > 0 ||
      expired.length > 0 ||
      this.call.state.rewoundMs(rotationStorageKey) > 0 ||
      this.#facts.some(({ type }) => type === 'issuerAdded' || type === 'issuerUpdated');
    const chains = isChanged ? await buildIssuerDeletionFacts([...chained, ...deleted], deleted) : [];
    return {
      facts: [...this.#facts, ...chains, { type: 'rotationAdvanced', ...encodeRotationState(this.progress) }],
      parentFacts: this.#parentFacts,
      revokedAtParent: this.#revokedAtParent,
      events: this.#events,
    };
  }
}
