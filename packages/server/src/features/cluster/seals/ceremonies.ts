import { randomBytes } from 'node:crypto';
import { shell } from '@lockstep/contract/command-line';
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { Secret } from '@lockstep/contract/secret';
import type { PgpKey } from '@lockstep/seal/pgp-keys';
import { shamirSealType, findShamirSeal } from '@lockstep/seal/seal-configuration';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import type { WrappedRootKey } from '@lockstep/contract/log.generated';
import { clusterMounts } from '@lockstep/storage/mounts';
import { changeSealConfiguration, type SealChangeDependencies, rotateKeyring } from './change-configuration.ts';
import { recordFacts, type TransactionWriter, recordRootToken } from './record-root-token.ts';
import { RekeyOperation, type RekeySettings } from './rekey.ts';
import { generateOtp, buildGenerateRootStatus, RootTokenGeneration } from './root-generation.ts';
import { KeyShareQuorum } from './share-quorum.ts';

/** Idle time after which a rekey or root token generation is canceled. Long enough for key holders to coordinate. */
const keyCeremonyIdleTimeoutMs = 900_000;

/** A validated step of a key ceremony: a rekey or generate-root operation that needs a quorum of key shares. */
export type KeyCeremonyStep =
  | { readonly of: 'rekey'; readonly step: 'read' | 'cancel' | 'read-verification' | 'restart-verification' }
  | ({ readonly of: 'rekey'; readonly step: 'start' } & RekeySettings)
  | { readonly of: 'rekey'; readonly step: 'update' | 'verify'; readonly key: string; readonly nonce: string }
  | { readonly of: 'generate-root'; readonly step: 'read' }
  | { readonly of: 'generate-root'; readonly step: 'start'; readonly pgpKey: PgpKey | undefined }
  /** An unauthenticated client is allowed to cancel the attempt only until the first share is submitted. */
  | { readonly of: 'generate-root'; readonly step: 'cancel'; readonly mayEndAny: boolean }
  | { readonly of: 'generate-root'; readonly step: 'update'; readonly key: string; readonly nonce: string };

export interface KeyCeremonyDependencies extends SealChangeDependencies {
  readonly runtime: TransactionWriter;
  readonly wallMs: () => number;
  /** Returns monotonic time in milliseconds. */
  readonly nowMs: () => number;
}

interface ActiveCeremony<T> {
  readonly ceremony: T;
  lastStepMs: number;
}

/**
 * Runs rekey and generate-root operations. Their state is held only in the leader's memory, so shares are never
 * persisted. Operators must start again after a leader change or an idle timeout.
 */
export class KeyCeremonies {
  readonly #deps: KeyCeremonyDependencies;
  #rekey: ActiveCeremony<RekeyOperation> | undefined;
  #generation: ActiveCeremony<RootTokenGeneration> | undefined;

  constructor(deps: KeyCeremonyDependencies) {
    this.#deps = deps;
  }

  /** Runs one step on the leader. Throws a `LockstepError` if the step is rejected. */
  async runStep(request: KeyCeremonyStep): Promise<JsonObject> {
    this.#discardStale();
    return request.of === 'rekey' ? await this.#runRekeyStep(request) : await this.#runGenerationStep(request);
  }

  async #runRekeyStep(request: KeyCeremonyStep & { readonly of: 'rekey' }): Promise<JsonObject> {
    if (this.#rekey?.ceremony.isActivating === true && request.step !== 'read')
      throw new LockstepError('failed-precondition', 'the new keys are being activated: check the progress');
    switch (request.step) {
      case 'read':
        return this.#rekey?.ceremony.status() ?? idleRekeyStatus(this.#getThreshold());
      case 'start':
        return this.#startRekey(request);
      case 'cancel':
        this.#endRekey();
        return {};
      case 'update': {
        const { ceremony } = this.#requireRekey();
        requireNonce(request.nonce, { nonce: ceremony.quorum.nonce, what: 'rekey' });
        return this.#finishStep(await ceremony.update(request.key), () => this.#endRekey());
      }
      case 'read-verification':
        return this.#requireRekey('no rekey configuration found').ceremony.verificationStatus();
      case 'restart-verification':
        return this.#requireRekey('no rekey configuration found').ceremony.restartVerification();
      case 'verify':
        return this.#finishStep(await this.#requireRekey('no rekey configuration found').ceremony.verify(request), () =>
          this.#endRekey(),
        );
      default:
        return request satisfies never;
    }
  }

  #startRekey({ shares, threshold, requiresVerification, pgpKeys, backsUp }: RekeySettings): JsonObject {
    if (this.#rekey !== undefined) throw new LockstepError('failed-precondition', 'rekey already in progress');
    const { sealController, wallMs, nowMs } = this.#deps;
    const ceremony = new RekeyOperation(
      { shares, threshold, requiresVerification, pgpKeys, backsUp },
      this.#newQuorum(),
      {
        sealController,
        random: randomBytes,
        change: (make) => changeSealConfiguration(this.#deps, make),
        rotate: () => rotateKeyring(this.#deps, wallMs),
        backUp: async (backup) => {
          const fact = systemFacts.encode({ type: 'sharesBackedUp', ...backup });
          const { runtime } = this.#deps;
          await recordFacts(runtime, clusterMounts.system, {
            facts: [fact],
            description: 'the backup of the new keys',
          });
        },
      },
    );
    this.#rekey = { ceremony, lastStepMs: nowMs() };
    return ceremony.status();
  }

  #requireRekey(message = 'no barrier rekey in progress'): ActiveCeremony<RekeyOperation> {
    if (this.#rekey === undefined) throw new LockstepError('failed-precondition', message);
    this.#rekey.lastStepMs = this.#deps.nowMs();
    return this.#rekey;
  }

  #endRekey(): void {
    this.#rekey?.ceremony.wipe();
    this.#rekey = undefined;
  }

  async #runGenerationStep(request: KeyCeremonyStep & { readonly of: 'generate-root' }): Promise<JsonObject> {
    switch (request.step) {
      case 'read':
        return (
          this.#generation?.ceremony.status() ??
          buildGenerateRootStatus({ nonce: '', progress: 0, required: this.#getThreshold() })
        );
      case 'start': {
        if (this.#generation !== undefined)
          throw new LockstepError('failed-precondition', 'root generation already in progress');
        const createToken = (): Promise<Secret> => recordRootToken(this.#deps.runtime, this.#deps.wallMs());
        const protection = request.pgpKey ?? { otp: generateOtp(randomBytes) };
        const ceremony = new RootTokenGeneration(this.#newQuorum(), { protection, createToken });
        this.#generation = { ceremony, lastStepMs: this.#deps.nowMs() };
        return ceremony.initialStatus();
      }
      case 'cancel':
        if ((this.#generation?.ceremony.quorum.submitted ?? 0) > 0 && !request.mayEndAny)
          throw new LockstepError(
            'denied',
            'key shares were already submitted: cancel with an authorized token, or wait until the attempt expires',
          );
        this.#endGeneration();
        return {};
      case 'update': {
        if (this.#generation === undefined)
          throw new LockstepError('failed-precondition', 'no root generation in progress');
        const { ceremony } = this.#generation;
        requireNonce(request.nonce, { nonce: ceremony.quorum.nonce, what: 'root generation' });
        this.#generation.lastStepMs = this.#deps.nowMs();
        return this.#finishStep(await ceremony.update(request.key), () => this.#endGeneration());
      }
      default:
        return request satisfies never;
    }
  }

  #endGeneration(): void {
    this.#generation?.ceremony.quorum.reset();
    this.#generation = undefined;
  }

  #finishStep(
    { reply, isOver }: { readonly reply: JsonObject; readonly isOver: boolean },
    end: () => void,
  ): JsonObject {
    if (isOver) end();
    return reply;
  }

  #discardStale(): void {
    const oldestMs = this.#deps.nowMs() - keyCeremonyIdleTimeoutMs;
    const { configuration } = this.#deps.sealController;
    const setId = Buffer.from((configuration && findShamirSeal(configuration)?.setId) ?? []);
    // A rekey or generate-root operation is also stale if the key shares were replaced after it started.
    const isStale = (active: ActiveCeremony<{ readonly quorum: KeyShareQuorum }> | undefined): boolean =>
      active !== undefined && (active.lastStepMs < oldestMs || !setId.equals(active.ceremony.quorum.guarded.setId));
    if (isStale(this.#rekey) && this.#rekey?.ceremony.isActivating !== true) this.#endRekey();
    if (isStale(this.#generation)) this.#endGeneration();
  }

  #newQuorum(): KeyShareQuorum {
    const clusterId = this.#deps.sealController.configuration?.clusterId ?? '';
    return new KeyShareQuorum({ clusterId, guarded: this.#shares(), random: randomBytes });
  }

  /** Returns the number of shares required, or 0 if the cluster has no key shares. */
  #getThreshold(): number {
    const { configuration } = this.#deps.sealController;
    return (configuration && findShamirSeal(configuration)?.threshold) ?? 0;
  }

  #shares(): WrappedRootKey {
    const { configuration } = this.#deps.sealController;
    const shares = configuration === undefined ? undefined : findShamirSeal(configuration);
    if (shares === undefined)
      throw new LockstepError(
        'failed-precondition',
        `the cluster has no key shares to authorize this: run lockstep break-glass on a node for a root token, or create them with ${shell`lockstep seal add ${shamirSealType}`}`,
      );
    return shares;
  }
}

function requireNonce(input: string, options: { readonly nonce: string; readonly what: string }): void {
  if (input !== options.nonce)
    throw new LockstepError(
      'invalid-input',
      `incorrect nonce supplied; nonce for this ${options.what} operation is "${options.nonce}"`,
    );
}

function idleRekeyStatus(required: number): JsonObject {
  const none = { nonce: '', started: false, t: 0, n: 0, progress: 0, required };
  return { ...none, pgp_fingerprints: null, backup: false, verification_required: false };
}
