// The geometry of the ring. Partition 0 begins at the top, and the numbers go clockwise. Slot 0 is the outermost circle.

const OUTER = 166;
const INNER = 76;
const GAPS_PARTITIONS_MAX = 128; // gaps between more partitions would hide them

const point = (radius, turn) =>
  `${(radius * Math.sin(2 * Math.PI * turn)).toFixed(2)} ${(-radius * Math.cos(2 * Math.PI * turn)).toFixed(2)}`;

const arc = (radius, from, to) => `${point(radius, from)}A${radius} ${radius} 0 ${to - from > 0.5 ? 1 : 0} 1 ${point(radius, to)}`;

const ARCS_MAX = 512; // narrower arcs would blur, and be slow to draw

/** stride returns how many partitions an arc covers. It has the colour of the first of them. */
export const stride = ({ partitions }) => Math.ceil(partitions / ARCS_MAX);

export const slotWidth = ({ replicas }) => (OUTER - INNER) / replicas;

/** slotPath returns the middle line of a slot, to be drawn with slotWidth. */
export function slotPath(ring, partition, slot) {
  const gap = ring.partitions <= GAPS_PARTITIONS_MAX ? 0.0008 : 0;
  const radius = (OUTER - (slot + 0.5) * slotWidth(ring)).toFixed(1);
  return `M${arc(radius, partition / ring.partitions + gap, (partition + stride(ring)) / ring.partitions - gap)}`;
}

/** outlinePath returns the outline of all slots of a partition. */
export function outlinePath({ partitions }, partition) {
  const [from, to] = [partition / partitions, (partition + 1) / partitions];
  return `M${point(INNER, from)}L${arc(OUTER, from, to)}L${point(INNER, to)}A${INNER} ${INNER} 0 0 0 ${point(INNER, from)}`;
}

const MARKS_PER_TRACK = 128; // as many as fit around the ring

/** markPath returns marks for some partitions on a track outside the ring. Neighbours in a large ring share a mark. */
export function markPath({ partitions }, marked, track, shape) {
  const places = Math.min(partitions, MARKS_PER_TRACK);
  const taken = new Set([...marked].map((partition) => Math.floor((partition * places) / partitions)));
  return [...taken].map((place) => `M${point(OUTER + 8 + track * 10, (place + 0.5) / places)}${shape}`).join('');
}

/** partitionAt returns the partition in the direction of a point, which is relative to the centre. */
export const partitionAt = ({ partitions }, x, y) => Math.floor(((Math.atan2(x, -y) / (2 * Math.PI) + 1) % 1) * partitions);
