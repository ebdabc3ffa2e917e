import type { JSX } from 'preact';
import { canReadReport } from '../../api/access-reports.ts';
import { useSession } from '../../api/session.ts';
import { Tabs } from '../../components/navigation.tsx';
import { buildPrincipalLink } from '../../reports/links.tsx';
import { buildLink } from '../../router.ts';

interface ObjectTabsProps {
  /** The API path of an entity, group, role or policy. */
  readonly path: string;
  readonly editLink: string;
  readonly current: 'edit' | 'principal' | 'tighten';
}

/** Links between an object's form and the reports on it that the token may read. */
export function ObjectTabs({ path, editLink, current }: ObjectTabsProps): JSX.Element | null {
  const { permissions } = useSession();
  const policy = /^sys\/policies\/acl\/(.+)/.exec(path)?.[1];
  const tabs = {
    edit: { name: policy === undefined ? 'Settings' : 'Rules', href: editLink },
    principal: { name: 'Access report', href: buildPrincipalLink(path) },
    tighten: { name: 'Tighten', href: buildLink('access', ['tighten', policy ?? '']) },
  };
  const links = [
    tabs.edit,
    ...(canReadReport(permissions, 'principal') ? [tabs.principal] : []),
    ...(canReadReport(permissions, 'tighten') && policy !== undefined && policy !== 'root' ? [tabs.tighten] : []),
  ];
  return links.length === 1 ? null : <Tabs label="Views" links={links} current={tabs[current].href} />;
}
