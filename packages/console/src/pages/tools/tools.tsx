import type { JSX } from 'preact';
import { useSession } from '../../api/session.ts';
import { Tabs } from '../../components/navigation.tsx';
import { buildLink, type HashRoute } from '../../router.ts';
import { TransitTool } from './transit.tsx';
import { UnwrapTool, WrapTool } from './wrapping.tsx';

const transit = { id: 'transit', name: 'Transit', Tool: TransitTool };
const tools = [
  transit,
  { id: 'wrap', name: 'Wrap', Tool: WrapTool },
  { id: 'unwrap', name: 'Unwrap', Tool: UnwrapTool },
];

/** Renders `#/tools/transit`, `#/tools/wrap` and `#/tools/unwrap`. */
export function ToolsPage({ parts }: HashRoute): JSX.Element {
  const { mounts, permissions } = useSession();
  const hasTransit = mounts.some(({ type }) => type === 'transit') || permissions.canBelow('sys/mounts/', 'update');
  const offered = tools.filter((tool) =>
    tool === transit ? hasTransit : permissions.can(`sys/wrapping/${tool.id}`, 'update'),
  );
  const active = tools.find(({ id }) => id === parts[0]) ?? offered[0] ?? transit;
  return (
    <>
      <h1>Tools</h1>
      <Tabs
        label="Tools"
        links={offered.map(({ id, name }) => ({ name, href: buildLink('tools', [id]) }))}
        current={buildLink('tools', [active.id])}
      />
      <active.Tool />
    </>
  );
}
