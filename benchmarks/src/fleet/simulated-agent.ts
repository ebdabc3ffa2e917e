import { openSession } from '@lockstep/agent/login/session';
import { type AgentContext, openAgentContext } from '@lockstep/agent/workload/context';
import { WorkloadCredentials } from '@lockstep/agent/workload/credentials';
import { ItemHealth } from '@lockstep/agent/workload/item-health';
import type { HostSession, WorkloadOptions } from '@lockstep/agent/workload/options';
import type { ClientOptions } from '@lockstep/client/client';
import { requireStringField } from '@lockstep/test/support/require-string-field';

export interface FleetSettings {
  readonly connection: ClientOptions;
  readonly workloads: number;
  /** How many of the workloads also log in with their SVID, and read `secret/fleet`. */
  readonly readers: number;
  /** How many of the readers also hold a database account. */
  readonly leases: number;
}

export interface AgentLogin {
  readonly name: string;
  readonly roleId: string;
  readonly secretId: string;
  /** Set if the host is enrolled. */
  readonly services?: readonly string[];
  /** How many of the services have a reload command. */
  readonly reloads?: number;
}

/** What a workload has received. Times are in milliseconds since the Unix epoch. */
export interface WorkloadRecord {
  chainPem: string;
  svidCount: number;
  svidExpiresMs: number;
  /** The number of SVIDs that arrived after their predecessor had expired. */
  lapseCount: number;
  /** The trust bundle in PEM, at the time that the SVID arrived. */
  bundle: string;
  secretVersion: number;
  hasLease: boolean;
  failureCount: number;
  /** The last error, until the workload has recovered from it. */
  error?: string | undefined;
}

export interface SimulatedAgent {
  readonly context: AgentContext;
  readonly records: readonly WorkloadRecord[];
  /** Returns the expiry of each SVID, lease and token of the workloads, in milliseconds since the Unix epoch. */
  readonly listExpiries: () => readonly (number | undefined)[];
}

const secretSource = { kind: 'secret', path: 'secret/fleet' } as const;
const accountSource = { kind: 'secret', path: 'database/creds/fleet' } as const;

/** Starts the agent's own code for connections, logins, renewal, lease checks, subscriptions and reports. It writes no files and opens no sockets. */
export function startSimulatedAgent(settings: FleetSettings, { name, roleId, secretId }: AgentLogin): SimulatedAgent {
  const { connection } = settings;
  const context = openAgentContext({ connection, now: Date.now, log: () => undefined, hostName: name });
  const login = { method: 'approle', roleId: () => roleId, secretId: () => secretId } as const;
  const host = openSession(context.client, { connection, login, onError: () => undefined });
  const workloads = Array.from({ length: settings.workloads }, (_, index) =>
    startWorkload(context, buildOptions(host, index, settings)),
  );
  const expiring = [{ kind: 'svid' }, { kind: 'token' }, accountSource] as const;
  return {
    context,
    records: workloads.map(({ record }) => record),
    listExpiries: () =>
      workloads.flatMap(({ credentials }) => expiring.map((one) => credentials.getValue(one)?.expiresMs)),
  };
}

function buildOptions(host: HostSession, index: number, { readers, leases }: FleetSettings): WorkloadOptions {
  const name = `workload-${index}`;
  const sources = [...(index < readers ? [secretSource] : []), ...(index < leases ? [accountSource] : [])];
  return {
    name,
    directory: '',
    stateDirectory: '',
    access: { kind: 'agent' },
    login: { kind: 'host', host },
    spiffe: { mount: 'spiffe', role: 'hosts', workload: { name } },
    files: sources.map((source, at) => ({ name: `${at}.json`, sources: [source], format: { kind: 'json' } })),
    hasTokenFile: false,
  };
}

export function createRecord(): WorkloadRecord {
  return {
    chainPem: '',
    svidCount: 0,
    svidExpiresMs: 0,
    lapseCount: 0,
    bundle: '',
    secretVersion: 0,
    hasLease: false,
    failureCount: 0,
  };
}

/** Records the arrival of a new SVID. */
export function recordSvid(
  record: WorkloadRecord,
  svid: { readonly chainPem: string; readonly expiresMs: number },
  bundle: string,
): void {
  record.chainPem = svid.chainPem;
  record.lapseCount += Number(record.svidCount > 0 && record.svidExpiresMs < Date.now());
  record.svidCount += 1;
  record.svidExpiresMs = svid.expiresMs;
  record.bundle = bundle;
}

function startWorkload(
  context: AgentContext,
  options: WorkloadOptions,
): { readonly record: WorkloadRecord; readonly credentials: WorkloadCredentials } {
  const record = createRecord();
  const credentials: WorkloadCredentials = new WorkloadCredentials(context, options, undefined, {
    runStep: context.steps.createRunner(),
    getHealth: () =>
      new ItemHealth((error) => {
        record.failureCount += Number(error !== undefined);
        record.error = error;
      }),
    onChange: () => {
      credentials.bundleHolder.confirm(credentials.getBundleSequences());
      record.secretVersion = Number(credentials.getValue(secretSource)?.fields['version'] ?? 0);
      record.hasLease = credentials.getValue(accountSource) !== undefined;
      const identity = credentials.getSpiffeIdentity();
      if (identity === undefined || identity.chainPem === record.chainPem) return;
      const fields = credentials.getValue({ kind: 'svid' })?.fields ?? {};
      recordSvid(record, identity, requireStringField(fields, 'trust_bundle'));
    },
  });
  return { record, credentials };
}
