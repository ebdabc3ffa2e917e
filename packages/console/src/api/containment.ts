// Calls the routes under `sys/containment`. Responses are not validated, because the server builds them from the same
// types.
import type {
  Containment,
  ContainmentList,
  ContainmentPreview,
  ContainmentStatus,
  ContainRequest,
  ContainResponse,
  ExposedItem,
  ReleaseRequest,
  StatusRequest,
} from '@lockstep/reports/containment-reports';
import { describeFailedRotation, describeMissingRotation, describeRotation } from '@lockstep/reports/exposed-rotation';
import { ApiError, encodePath, isOutcomeUnknown, type Requester } from './request.ts';

interface Routes {
  readonly contain: { readonly request: ContainRequest; readonly response: ContainResponse };
  readonly status: { readonly request: StatusRequest; readonly response: ContainmentStatus };
  readonly release: { readonly request: ReleaseRequest; readonly response: ContainResponse };
}

const exemptions = { contain: 'operation', status: 'query', release: 'in-body' } as const;

/** The largest page that the server returns. */
const itemsPerRequestMax = 1_000;

export async function callContainment<Name extends keyof Routes>(
  request: Requester,
  name: Name,
  body: Routes[Name]['request'],
): Promise<Routes[Name]['response']> {
  const exempt = exemptions[name];
  const { data } = await request(`sys/containment/${name}`, { method: 'POST', precondition: { exempt }, body });
  return data as Routes[Name]['response'];
}

export async function previewContainment(request: Requester, body: ContainRequest): Promise<ContainmentPreview> {
  const { data } = await request('sys/containment/contain', {
    method: 'POST',
    precondition: { exempt: 'query' },
    body: { ...body, dry_run: true },
  });
  return data as ContainmentPreview;
}

/** Lists the namespace's containments, the latest first. */
export async function listContainments(request: Requester, signal?: AbortSignal): Promise<readonly Containment[]> {
  const all: Containment[] = [];
  let after: string | undefined;
  while (after !== '') {
    const query = { after, limit: itemsPerRequestMax };
    const page = (await request('sys/containment', { query, signal })).data as ContainmentList;
    all.push(...page.containments);
    after = page.next;
  }
  return all.sort((a, b) => Date.parse(b.contained_time) - Date.parse(a.contained_time));
}

export async function readStatusPage(
  request: Requester,
  principal: string,
  offset: number,
): Promise<ContainmentStatus> {
  return await callContainment(request, 'status', { principal, offset, limit: itemsPerRequestMax });
}

const pagedLists = ['valid_elsewhere', 'replace', 'review'] as const;

/** Reads a containment's status with all pages of its lists. */
export async function readWholeStatus(request: Requester, principal: string): Promise<ContainmentStatus> {
  let status = await readStatusPage(request, principal, 0);
  const longest = Math.max(...pagedLists.map((list) => status[list].total));
  for (let offset = itemsPerRequestMax; offset < longest; offset += itemsPerRequestMax) {
    const page = await readStatusPage(request, principal, offset);
    for (const list of pagedLists)
      status = { ...status, [list]: { ...status[list], items: [...status[list].items, ...page[list].items] } };
  }
  return status;
}

/** Rotates the static accounts and certificate keys of a containment. Returns the outcome of each. */
export async function rotateAccounts(request: Requester, items: readonly ExposedItem[]): Promise<readonly string[]> {
  const outcomes: string[] = [];
  for (const item of items) {
    const { kind, namespace, rotation } = item;
    const warnings: string[] = [];
    let doneCount = 0;
    try {
      if (rotation === null) throw new ApiError(404, describeMissingRotation(kind));
      for (; doneCount < rotation.count; doneCount++) {
        const response = await request(encodePath(namespace + rotation.path), {
          method: 'POST',
          precondition: { exempt: 'operation' },
          showsOwnWarnings: true,
        });
        warnings.push(...response.warnings);
      }
      outcomes.push(...describeRotation(item, warnings));
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      const isUnknown = isOutcomeUnknown(error.status, error.code);
      outcomes.push(...describeFailedRotation(item, { message: error.message, isUnknown, doneCount, warnings }));
    }
  }
  return outcomes;
}
