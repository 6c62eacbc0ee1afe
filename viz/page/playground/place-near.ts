/** Positions a popup next to a node, cluster or link on a dashboard's map. */
import type { Subject } from '../store.ts';

const GAP_PX = 10;
/** A node's popup goes below its cluster, so that it covers no other node, unless that is further away than this. */
const REACH_PX = 80;

/** Moves `popup`, which is positioned absolutely in the page, below the subject and within the dashboard's width. */
export function placeNear(popup: HTMLElement, dashboard: HTMLElement, subject: Subject): void {
  const { x, y } = anchorOf(dashboard, subject);
  const { left, right } = dashboard.getBoundingClientRect();
  const width = popup.offsetWidth;
  const start = Math.max(left + GAP_PX, Math.min(x - width / 2, right - GAP_PX - width));
  popup.style.left = `${start + scrollX}px`;
  popup.style.top = `${y + GAP_PX + scrollY}px`;
}

/** Returns a point in viewport coordinates. If the map does not show the subject, it is at the bottom of the view. */
function anchorOf(dashboard: HTMLElement, subject: Subject): { x: number; y: number } {
  const name = 'name' in subject ? subject.name : '';
  const find = (key: string, value: string): Element | null =>
    dashboard.querySelector(`.map [data-${key}="${CSS.escape(value)}"]`);
  // The centre of a curved link's bounding box is not on the link.
  const path = find('pair', name)?.querySelector('path');
  if (path) return path.getPointAtLength(path.getTotalLength() / 2).matrixTransform(path.getScreenCTM()!);
  const cluster = find('cluster', name.split('/')[0])?.getBoundingClientRect();
  const mark = find('node', name)?.getBoundingClientRect() ?? cluster;
  if (mark === undefined) {
    const view = dashboard.querySelector('.view')!.getBoundingClientRect();
    return { x: view.right, y: view.bottom - REACH_PX };
  }
  const isNear = cluster !== undefined && cluster.bottom - mark.bottom <= REACH_PX;
  return { x: mark.x + mark.width / 2, y: Math.max(mark.bottom, isNear ? cluster.bottom : -Infinity) };
}
