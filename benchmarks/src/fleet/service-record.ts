import type { Agent } from '@lockstep/agent/daemon/agent';
import type { Log } from '@lockstep/agent/workload/item-health';

/** What a service has received. */
export interface ServiceRecord {
  svid?: ReceivedSvid;
  svidCount: number;
  /** The number of SVIDs that arrived after their predecessor had expired. */
  lapseCount: number;
  secretVersion?: number;
  hasLease?: boolean;
}

interface ReceivedSvid {
  readonly serialNumber: string;
  /** In milliseconds since the Unix epoch. */
  readonly expiresMs: number;
  /** The trust bundle in PEM at the SVID's arrival. */
  readonly bundle: string;
}

/** Notes the service's current SVID, unless the record already has it. */
export function recordSvid(record: ServiceRecord, svid: ReceivedSvid): void {
  if (svid.serialNumber === record.svid?.serialNumber) return;
  record.lapseCount += Number((record.svid?.expiresMs ?? Infinity) < Date.now());
  record.svidCount += 1;
  record.svid = svid;
}

/** What a host's services have received, and the failures that its agent has logged. */
export class HostRecord {
  readonly services: readonly ServiceRecord[];
  failureCount = 0;
  /** The last error, until the agent logs anything else. */
  error: string | undefined;
  readonly #names: readonly string[];

  constructor(services: readonly string[]) {
    this.#names = services;
    this.services = services.map(() => ({ svidCount: 0, lapseCount: 0 }));
  }

  /** Whether every service has its SVID and its secrets. */
  get isReady(): boolean {
    return this.services.every(({ svid, secretVersion = 0 }) => svid !== undefined && secretVersion > 0);
  }

  getService(name: string): ServiceRecord {
    const record = this.services[this.#names.indexOf(name)];
    if (record === undefined) throw new Error(`the host has no service ${name}`);
    return record;
  }

  readonly log: Log = (level, message) => {
    this.failureCount += Number(level === 'warn');
    this.error = level === 'warn' ? message : undefined;
  };
}

/** A running host, with a real agent or a light one. */
export interface FleetHost {
  readonly record: HostRecord;
  readonly agent: Agent;
}
