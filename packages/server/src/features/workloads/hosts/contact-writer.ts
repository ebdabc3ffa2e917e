import { identityFacts, type StoredHost } from '@lockstep/auth/identity/facts.generated';
import { hostPrefix } from '@lockstep/auth/identity/hosts/records';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountId } from '@lockstep/contract/ids';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { contactWriteIntervalMs } from './limits.ts';

/** Maximum contacts in one transaction, and in a node's queue. */
const contactsPerWriteMax = 200;
const waitingContactsMax = 10_000;

interface Contact extends Pick<StoredHost, 'name' | 'contactMs' | 'nextReportMs'> {
  /** The identity mount of the host's namespace. */
  readonly mount: MountId;
  /** The version of the host's record at the time of the contact. */
  readonly version: number;
}

/**
 * Stores the times of unchanged reports in the background, so that the polls of a fleet share a few log entries.
 * It drops the contacts that it fails to store. The next report of such a host is then stored by its own request,
 * before the host counts as silent.
 */
export class ContactWriter {
  readonly #runtime: LogWriter;
  readonly #onFault: (error: unknown) => void;
  readonly #waiting = new Map<string, Contact>();

  constructor(runtime: LogWriter, onFault: (error: unknown) => void) {
    this.#runtime = runtime;
    this.#onFault = onFault;
  }

  /**
   * Queues the time of a call as the host's last contact. Returns false if the queue is full.
   *
   * @param call - A call to the identity mount.
   */
  add({ state, mount, now }: Call, { name, nextReportMs }: StoredHost): boolean {
    if (this.#waiting.size >= waitingContactsMax) return false;
    const version = state.version(hostPrefix + name);
    this.#waiting.set(`${mount.id} ${name}`, { mount: mount.id, name, version, contactMs: now, nextReportMs });
    return true;
  }

  /** Stores the queued contacts. Call it every `contactWriteIntervalMs`. It never rejects. */
  async flush(): Promise<void> {
    const contacts = [...this.#waiting.values()];
    this.#waiting.clear();
    const deadline = performance.now() + contactWriteIntervalMs;
    for (let at = 0; at < contacts.length; at += contactsPerWriteMax)
      await this.#store(contacts.slice(at, at + contactsPerWriteMax), deadline).catch((error: unknown) => {
        // A conflict, a lost quorum, a full disk and a sealed node are expected.
        if (!(error instanceof LockstepError) || error.code === 'internal') this.#onFault(error);
      });
  }

  async #store(contacts: readonly Contact[], deadline: number): Promise<void> {
    const runtime = this.#runtime;
    // A host whose record has changed since has sent another report, or was removed.
    const current = contacts.filter(
      ({ mount, name, version }) => runtime.state(mount).version(hostPrefix + name) === version,
    );
    const facts = current.map(({ mount, name, contactMs, nextReportMs }) => ({
      mount,
      factVersion: runtime.factVersion,
      fact: identityFacts.encode({ type: 'hostReported', name, contactMs, nextReportMs, reportJson: '' }),
    }));
    const expects = current.map(
      ({ mount, name, version }) => ({ kind: 'unchanged', mount, key: hostPrefix + name, version }) as const,
    );
    const decidedMs = Math.max(0, ...current.map(({ contactMs }) => contactMs));
    await runtime.recordFacts({ facts, expects, decidedMs }, deadline, { allowedWhenDiskFull: false });
  }
}
