import type {
  Containment,
  ContainmentList,
  ContainmentPreview,
  ContainmentStatus,
  ContainRequest,
  ContainResponse,
  ReleaseRequest,
  StatusRequest,
} from '@lockstep/reports/containment-reports';
import { getStringArrayField } from '@lockstep/contract/json';
import { standbyWarningPrefix } from '@lockstep/contract/standby-rules';
import { decodeReport, pageItemsMax, readReport } from '../reports/read-report.ts';
import type { ApiClient } from '../../connection/api.ts';
import { formatPrintable } from '../../program/output.ts';

export const containmentPath = 'sys/containment';

/** Sends a request, and prints its warnings. `isReplicated` is false if a standby region did not confirm it. */
export async function sendAction(
  api: ApiClient,
  name: 'contain' | 'release',
  request: ContainRequest | ReleaseRequest,
): Promise<{ readonly data: ContainResponse; readonly isReplicated: boolean }> {
  const response = await api.forLookup().call('write', `${containmentPath}/${name}`, request);
  for (const warning of response.warnings) api.warn(formatPrintable(warning));
  const all = getStringArrayField(response.body ?? {}, 'warnings');
  return { data: decodeReport(response), isReplicated: !all.some((text) => text.startsWith(standbyWarningPrefix)) };
}

export async function readPreview(api: ApiClient, request: ContainRequest): Promise<ContainmentPreview> {
  return decodeReport(await api.forLookup().call('write', `${containmentPath}/contain`, { ...request, dry_run: true }));
}

export async function readStatus(api: ApiClient, principal: string, limit: number): Promise<ContainmentStatus> {
  const fields: StatusRequest = { principal };
  return await readReport(api, { operation: 'write', path: `${containmentPath}/status`, fields, limit });
}

/** Lists the containments of the client's namespace, including released ones. The latest is first. */
export async function listContainments(api: ApiClient): Promise<readonly Containment[]> {
  const found: Containment[] = [];
  let after = '';
  do {
    const page: ContainmentList = decodeReport(
      await api.forLookup().call('read', containmentPath, { after, limit: pageItemsMax }),
    );
    found.push(...page.containments);
    after = page.next;
  } while (after !== '');
  return found.toSorted((a, b) => Date.parse(b.contained_time) - Date.parse(a.contained_time));
}
