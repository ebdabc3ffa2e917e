import { asNumber, asObjectArray, asString } from '../../api/fields.ts';
import type { Mount } from '../../api/mounts.ts';
import type { Permissions } from '../../api/permissions.ts';
import { encodePath, type Requester } from '../../api/request.ts';
import type { Session } from '../../api/session.ts';
import { formatCount } from '../../components/count.ts';
import { buildLink } from '../../router.ts';
import { buildMountLink } from '../mounts/mount-list.tsx';
import type { Check, Finding } from './checks.ts';

/** Limits the requests that one page view sends. */
const checkedMountsMax = 20;

/** The home page's check for public certificates whose order is overdue. */
export const publicCertificateCheck: Check = {
  title: 'Public certificates',
  applies: ({ mounts }) => mounts.some(isPublicCa),
  href: buildLink('engines'),
  isAllowed: (permissions, mounts) => listReadableMounts(permissions, mounts).length > 0,
  run: (request, _nowMs, session) => checkOverdue(request, session),
};

const isPublicCa = ({ type }: Mount): boolean => type === 'public-ca';

function listReadableMounts({ can }: Permissions, mounts: readonly Mount[]): readonly Mount[] {
  return mounts.filter((mount) => isPublicCa(mount) && can(`${mount.path}/overdue`, 'read'));
}

async function checkOverdue(request: Requester, { permissions, mounts }: Session): Promise<Finding> {
  const checked = listReadableMounts(permissions, mounts).slice(0, checkedMountsMax);
  const results = await Promise.all(
    checked.map(async ({ path }) => ({ path, data: (await request(encodePath(`${path}/overdue`))).data })),
  );
  const total = results.reduce((sum, { data }) => sum + asNumber(data['total']), 0);
  const details = results.flatMap(({ path, data }) =>
    asObjectArray(data['certificates']).map(({ name, cause }) => ({
      name: `${path}/certificates/${asString(name)}`,
      href: buildMountLink(path, ['certificates', asString(name)]),
      text: asString(cause),
    })),
  );
  return {
    needsAttention: total > 0,
    isIncomplete: checked.length < mounts.filter(isPublicCa).length,
    summary: total === 0 ? 'No renewal is overdue' : `${formatCount(total, 'certificate')} overdue`,
    details,
  };
}
