import {expect, test} from '@jest/globals';
import {defaults, withReplicas} from '../../../../source/chat/model/configuration/cluster.ts';

test('a replica counts again once its removal is cancelled', () => {
	const place = {id: 0, host: 'ant', port: 7100};
	const replica = {...place, bind: '::'};
	const {f, replicas} = withReplicas(
		{...defaults, f: 0, open: true, replicas: [{...replica, isLeaving: true}]},
		{places: [place]},
	);
	expect({f, replicas}).toEqual({f: 0, replicas: [replica]});
});

test('a list in which no replica stays is ignored, because f would be negative', () => {
	const place = {id: 0, host: 'ant', port: 7100};
	const cluster = {...defaults, f: 0, open: true, replicas: [{...place, bind: '::'}]};
	expect(withReplicas(cluster, {places: [{...place, isLeaving: true}]})).toBe(cluster);
});
