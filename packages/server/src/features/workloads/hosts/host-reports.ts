// The routes that a host calls. A host may be hostile, and operators read its reports in a terminal.
import type { IdentityFact, StoredHost } from '@lockstep/auth/identity/facts.generated';
import { readHost, readHostReportJson } from '@lockstep/auth/identity/hosts/records';
import { decodeHostStage } from '@lockstep/auth/identity/hosts/stage';
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  integerField,
  listField,
  objectListField,
  refuseNulls,
  textField,
} from '@lockstep/contract/fields';
import { tryParseJsonObject } from '@lockstep/contract/json';
import type { StateRollback } from '@lockstep/contract/rollback';
import type { HostReport } from '@lockstep/reports/service-reports';
import { agentStoppedError } from '@lockstep/service/names';
import { findValidToken } from '../../../request/authorize/authenticate.ts';
import type { TokenVerifier } from '../../../request/runtime-interfaces.ts';
import { getStore } from '../../access/containment/store.ts';
import { deferredContactAgeMsMax } from './limits.ts';
import type { ContactWriter } from './contact-writer.ts';
import { parseRetainedVersion, unknownVersions } from '@lockstep/service/retained-version';

/** The time of an unchanged report is stored only if the stored one is this old. A host reports every minute. */
const contactResolutionMs = 45_000;
/** A host may store `burst` changed reports at once, and then one for each interval. */
const reportRate = { intervalMs: 30_000, burst: 10 } as const;
/** Maximum services in a report. A host group has no more. */
const servicesPerReportMax = 256;
/**
 * Maximum KV versions of a service in a report, and their total length in it.
 * Those beyond that length count as unknown.
 */
export const retainedVersionsMax = { count: 1_024, length: 65_536 } as const;
/** A report keeps this many errors, each shortened to `length` characters. Later ones are replaced by a fixed text. */
const reportedErrorsMax = { count: 16, length: 400 } as const;

export const reportFields = refuseNulls({
  agent_version: textField({ description: 'Version of the agent', required: true, max: 64 }),
  id: textField({ description: 'ID of this report, which the agent chooses', max: 32 }),
  repeats: textField({
    description: 'ID of the stored report, which is still true; excludes id and services',
    max: 32,
  }),
  services: objectListField({
    description: "The agent's services, each with name, version, ready and error",
    max: servicesPerReportMax,
    item: {
      name: textField({ description: 'Name of the service', required: true, max: 64 }),
      version: integerField({ description: 'Version of the definition that the agent delivers', default: 0 }),
      revision: textField({ description: 'ID of the revision, if the agent takes part in rollouts', max: 16 }),
      retained: listField({
        description: 'KV versions that the program has last received, as VERSION:WRITTEN_MS:PATH',
        max: retainedVersionsMax.count,
      }),
      ready: booleanField({ description: 'Whether all files are delivered, and no check fails', default: false }),
      healthy: booleanField({ description: 'Whether the service has a health check, and passes it' }),
      error: textField({ description: "The agent's last error", default: '' }),
    },
  }),
});

type ReportRequest = HostReport & { readonly id: string | undefined; readonly repeats: string | undefined };

/** Returns the host that has logged in for the request's token. The token of one of its services does not count. */
export function findCallingHost(runtime: TokenVerifier, call: Call, identities: Call['state']): StoredHost | undefined {
  const token = call.presentedToken && findValidToken(runtime, call.presentedToken, call.now, getStore(runtime));
  const name = token?.meta.find(({ key }) => key === 'host')?.value ?? '';
  const stored = name === '' ? undefined : readHost(identities, name);
  if (stored === undefined || token?.loginMount !== stored.mount) return undefined;
  const secretId = stored.links.at(-1)?.principal;
  return token.links.some((link) => link.principal === secretId) ? stored : undefined;
}

export function requireCallingHost(runtime: TokenVerifier, call: Call): StoredHost {
  const stored = findCallingHost(runtime, call, call.state);
  if (stored === undefined)
    throw new LockstepError(
      'not-found',
      "the token is not an enrolled host's; run lockstep host invite, and then lockstep agent enroll on the host",
    );
  return stored;
}

/** Stores a report if it has changed, or if the last contact is old. */
export function storeReport(
  call: Call,
  stored: StoredHost,
  report: ReportRequest,
  contacts: ContactWriter,
): Decision<IdentityFact> {
  const stage = decodeHostStage(stored);
  if (stage.kind === 'invited' && call.now >= stage.expiresMs)
    throw new LockstepError(
      'failed-precondition',
      `the invitation of host "${stored.name}" has expired; invite it again`,
    );
  const storedJson = readHostReportJson(call.state, stored.name);
  const json = encodeReport(report, storedJson);
  const isChanged = json !== storedJson;
  if (!isChanged && !isReportRestored(stored, call.cluster.rollback())) {
    const ageMs = call.now - stored.contactMs;
    if (ageMs < contactResolutionMs) return { reply: {} };
    if (ageMs < deferredContactAgeMsMax && contacts.add(call, stored)) return { reply: {} };
  }
  const { intervalMs, burst } = reportRate;
  const nextReportMs = Math.max(call.now, stored.nextReportMs) + intervalMs;
  if (nextReportMs - call.now > burst * intervalMs)
    throw new LockstepError(
      'rate-limited',
      `a host may change its report once in ${intervalMs / 1_000}s; send it later`,
    );
  const reportJson = isChanged ? json : '';
  return {
    facts: [{ type: 'hostReported', name: stored.name, contactMs: call.now, nextReportMs, reportJson }],
    reply: {},
  };
}

/**
 * Reports whether a host's last report predates a restore or forced recovery, after which the host may not reach the
 * cluster.
 */
export function isReportRestored({ contactMs }: StoredHost, rollback: StateRollback): boolean {
  return !rollback.isPromotion && contactMs < rollback.timeMs;
}

function encodeReport({ id, repeats, ...report }: ReportRequest, storedJson: string): string {
  if (repeats === undefined) return JSON.stringify({ id, ...sanitizeReport(keepRetained(report, storedJson)) });
  if (id !== undefined || report.services.length > 0) throw fieldError('repeats', 'excludes id and services');
  if (tryParseJsonObject(storedJson)?.['id'] === repeats) return storedJson;
  throw new LockstepError('failed-precondition', 'the stored report has another ID; send the whole report');
}

/**
 * A program keeps its values when its agent loses them, as after the service's deletion.
 * So only a ready service can drop a path.
 */
function keepRetained(report: HostReport, storedJson: string): HostReport {
  const stored: HostReport['services'] = storedJson === '' ? [] : JSON.parse(storedJson).services;
  const earlier = new Map(stored.map(({ name, retained }) => [name, retained]));
  const services = report.services.map((service) => {
    const { name, ready, retained = [] } = service;
    const before = earlier.get(name);
    earlier.delete(name);
    if (ready || before === undefined) return service;
    const paths = new Set(retained.map((one) => parseRetainedVersion(toPrintable(one)).path));
    return {
      ...service,
      retained: [...retained, ...before.filter((one) => !paths.has(parseRetainedVersion(one).path))],
    };
  });
  return { ...report, services };
}

function sanitizeReport({ agent_version: agentVersion, services }: HostReport): HostReport {
  const toName = (text: string): string => text.replaceAll(/[^\w.+-]/g, '?');
  const shown = new Set(services.filter(({ error }) => error !== '').slice(0, reportedErrorsMax.count));
  let retainedLength = 0;
  const limitRetained = (retained: readonly string[]): readonly string[] => {
    retainedLength += JSON.stringify(retained).length;
    return retainedLength > retainedVersionsMax.length ? [unknownVersions] : retained.map(toPrintable);
  };
  return {
    agent_version: toName(agentVersion),
    services: services.map((service) => ({
      name: toName(service.name),
      version: service.version,
      revision: service.revision && toName(service.revision),
      retained: service.retained && limitRetained(service.retained),
      ready: service.ready,
      healthy: service.healthy,
      error:
        shown.has(service) || service.error === agentStoppedError
          ? toPrintable(service.error)
          : service.error && 'see lockstep agent status',
    })),
  };
}

export function toPrintable(text: string): string {
  return text.slice(0, reportedErrorsMax.length).replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, ' ');
}
