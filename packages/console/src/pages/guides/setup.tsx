import type { JSX } from 'preact';
import type { HashRoute } from '../../router.ts';
import { CaGuide } from './ca-guide.tsx';
import { DatabaseGuide } from './database-guide.tsx';
import { KubernetesGuide } from './kubernetes-guide.tsx';

/** Renders `#/setup/ca`, `#/setup/database` and `#/setup/kubernetes`. `?mount=` suggests the mount path. */
export function SetupPage({ parts: [guide], query }: HashRoute): JSX.Element {
  const mount = query.get('mount');
  if (guide === 'database') return <DatabaseGuide path={mount ?? 'database'} />;
  if (guide === 'kubernetes') return <KubernetesGuide path={mount ?? 'kubernetes'} />;
  return <CaGuide path={mount ?? 'pki'} />;
}
