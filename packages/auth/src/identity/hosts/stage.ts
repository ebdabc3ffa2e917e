// The stored record of a host encodes its stage in fields that are zero or empty. Only this file interprets them.
import type { StoredHost } from '../facts.generated.ts';

/**
 * How a host was created, and whether its enrollment is complete. `server/features/workloads/hosts/feature.ts` has the
 * rules of each stage. The `state` that the API shows also depends on blocks, the entity and the secret ID.
 */
export type HostStage = Invited | Expired | Enrolled | SelfEnrolled;

/** An operator has invited the host, and it has not reported. A timer ends this stage. */
interface Invited {
  readonly kind: 'invited';
  /** The time from which the host's first report is refused. */
  readonly expiresMs: number;
}

/** Someone has logged in with the host's invitation, but sent no report in time. The secret ID is retired. */
interface Expired {
  readonly kind: 'expired';
}

/** The host was invited, and has reported. */
interface Enrolled {
  readonly kind: 'enrolled';
  /** The time of the last stored report. */
  readonly contactMs: number;
}

/** The host's machine has enrolled itself under a rule. That counts as its first contact. */
interface SelfEnrolled {
  readonly kind: 'self-enrolled';
  /** The time of the last enrollment or stored report. */
  readonly contactMs: number;
  /** A digest of the machine's login. Only the same machine can enroll under the host's name. */
  readonly machineId: string;
  /** The time at which the machine may again use its whole burst of enrollments. */
  readonly nextEnrollmentMs: number;
}

type StageFields = Pick<StoredHost, 'expiresMs' | 'contactMs' | 'machineId' | 'nextEnrollmentMs'>;

/** Returns the stage of a stored host. */
export function decodeHostStage({ expiresMs, contactMs, machineId, nextEnrollmentMs }: StageFields): HostStage {
  if (expiresMs > 0) return { kind: 'invited', expiresMs };
  if (machineId !== '') return { kind: 'self-enrolled', contactMs, machineId, nextEnrollmentMs };
  if (contactMs === 0) return { kind: 'expired' };
  return { kind: 'enrolled', contactMs };
}

/** Returns the stored fields of a new host. The fact `hostReported` leads to the other two stages. */
export function encodeHostStage(stage: Invited | SelfEnrolled): StageFields {
  switch (stage.kind) {
    case 'invited':
      return { expiresMs: stage.expiresMs, contactMs: 0, machineId: '', nextEnrollmentMs: 0 };
    case 'self-enrolled': {
      const { contactMs, machineId, nextEnrollmentMs } = stage;
      return { expiresMs: 0, contactMs, machineId, nextEnrollmentMs };
    }
    default:
      return stage satisfies never;
  }
}

/** Reports whether a host's machine has enrolled itself, and so could return without an operator. */
export function isSelfEnrolled(host: StageFields): boolean {
  return decodeHostStage(host).kind === 'self-enrolled';
}
