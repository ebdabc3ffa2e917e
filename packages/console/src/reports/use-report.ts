import type { Page } from '@lockstep/reports/access-reports';
import { readReport, type ReportName, type ReportRoutes } from '../api/access-reports.ts';
import { useSession } from '../api/session.ts';
import { type QueryState, useQuery } from '../api/use-query.ts';
import type { ListSource } from './paged-list.tsx';

export interface LoadedReport<Report> {
  readonly report: Report;
  /** Selects one of the report's lists, with the means to read the rest of it. */
  readonly select: <Item>(pick: (report: Report) => Page<Item>) => ListSource<Item>;
}

/** The largest page that the server returns. */
const itemsPerRequestMax = 1_000;

/** Reads a report once, and again when its fields change. */
export function useReport<Name extends ReportName>(
  name: Name,
  fields: ReportRoutes[Name]['request'],
): QueryState<LoadedReport<ReportRoutes[Name]['report']>> {
  const { request } = useSession();
  const [query] = useQuery<LoadedReport<ReportRoutes[Name]['report']>>(JSON.stringify(fields), async (signal) => {
    const report = await readReport(request, name, fields, signal);
    return {
      report,
      select: (pick) => ({
        ...pick(report),
        readFrom: async (offset) =>
          pick(await readReport(request, name, { ...fields, offset, limit: itemsPerRequestMax }, signal)).items,
      }),
    };
  });
  return query;
}
